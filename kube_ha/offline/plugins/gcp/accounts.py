"""Mock Google Cloud resources for KMS keys, service accounts, enabled APIs and IAM members."""

from typing import Final

from kube_ha.offline.plugins.gcp.discovery import Method
from kube_ha.offline.plugins.gcp.kind import kind, number
from kube_ha.offline.plugins.gcp.request import Form, To
from kube_ha.offline.plugins.published import Kind
from kube_ha.offline.plugins.stand_in import Properties

IN_LOCATION: Final = "projects/{project}/locations/{location}"
SERVICE: Final = "projects/{project}/services/{service}"


def account(identity: str, inputs: Properties) -> Properties:
    email = identity.rsplit("/", 1)[1]
    return {"name": identity, "email": email, "member": f"serviceAccount:{email}", "uniqueId": number(identity)}


def agent(identity: str, inputs: Properties) -> Properties:
    email = f"service-1@gcp-sa-{inputs['service'].split('.')[0]}.iam.gserviceaccount.com"
    return {"email": email, "member": f"serviceAccount:{email}"}


def member(method: Method, resource: str, of: str, needs: str = "") -> Kind:
    """Return an IAM member resource type. The provider reads the policy, adds one binding and writes the policy back.

    Args:
        resource: Template for the ID of the resource that the policy applies to.
        resource_properties: Space-separated names of the properties in that template.
    """
    binding = {"role": To("policy.bindings.0.role"), "member": To("policy.bindings.0.members.0")}
    return kind(
        Form(method=method, parameters={"resource": resource}, mapping=binding),
        f"{resource}/{{role}}/{{member}}",
        outputs=lambda identity, inputs: {"etag": number(identity)},
        fixed=f"{of} role member",
        named=None,
        needs=needs,
    )


KINDS: Final = {
    "gcp:kms/keyRing:KeyRing": kind(
        Form(
            method=Method("cloudkms.v1", "projects.locations.keyRings.create"),
            parameters={"parent": IN_LOCATION, "keyRingId": "{name}"},
        ),
        f"{IN_LOCATION}/keyRings/{{name}}",
        fixed="name project location",
    ),
    "gcp:kms/cryptoKey:CryptoKey": kind(
        Form(
            method=Method("cloudkms.v1", "projects.locations.keyRings.cryptoKeys.create"),
            parameters={"parent": "{keyRing}", "cryptoKeyId": "{name}"},
        ),
        "{keyRing}/cryptoKeys/{name}",
        fixed="name keyRing purpose destroyScheduledDuration",
        labelled=True,
    ),
    "gcp:kms/cryptoKeyIAMMember:CryptoKeyIAMMember": member(
        Method("cloudkms.v1", "projects.locations.keyRings.cryptoKeys.setIamPolicy"), "{cryptoKeyId}", "cryptoKeyId"
    ),
    "gcp:serviceaccount/account:Account": kind(
        Form(
            method=Method("iam.v1", "projects.serviceAccounts.create"),
            parameters={"name": "projects/{project}"},
            mapping={"displayName": To("serviceAccount.displayName"), "description": To("serviceAccount.description")},
        ),
        "projects/{project}/serviceAccounts/{accountId}@{project}.iam.gserviceaccount.com",
        outputs=account,
        fixed="accountId project",
        named=None,
    ),
    "gcp:projects/iAMMember:IAMMember": member(
        Method("cloudresourcemanager.v1", "projects.setIamPolicy"), "{project}", "project"
    ),
    "gcp:projects/service:Service": kind(
        Form(
            method=Method("serviceusage.v1", "services.enable"),
            parameters={"name": SERVICE},
            own=frozenset({"disableOnDestroy"}),
        ),
        "{project}/{service}",
        fixed="project service",
        named=None,
    ),
    "gcp:projects/serviceIdentity:ServiceIdentity": kind(
        Form(method=Method("serviceusage.v1beta1", "services.generateServiceIdentity"), parameters={"parent": SERVICE}),
        SERVICE,
        outputs=agent,
        fixed="project service",
        named=None,
    ),
}
