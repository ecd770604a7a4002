"""kube-ha's Pulumi components. Import them from `kube_ha.components`; docs/components.md is the manual.

`aws`, `azure`, `gcp` and `local` have a typed class for each kind of control plane. `control_plane.ControlPlane` picks
one by its arguments. `registry.py` lists the platforms.
"""

if __name__ == "components":
    # A program for 0.1.0 imports this folder from the top of a clone. It gets that release's names, and no others.
    from kube_ha import old_names

    old_names.install(old_names.RELEASE_0_1)
    __path__ = []
