"""Create a control plane's CAs and keys.

Each CA is self-signed. The keys are stored as secrets in the Pulumi state.

The only leaf certificate created here is the administrator's. Machines issue their own leaf certificates, so their
private keys never leave the machines.
"""

from base64 import b64encode
from collections.abc import Mapping
from dataclasses import dataclass, field
from hashlib import sha256
from typing import Final

import pulumi
import pulumi_random as random
import pulumi_tls as tls

from kube_ha.components import stored_keys
from kube_ha.components.stored_keys import RANDOM_ID, RANDOM_PASSWORD
from kube_ha.control_plane import exposed_keys, kubeconfig, recovery
from kube_ha.control_plane.exposed_keys import RANDOM_BYTES
from kube_ha.node.keys import encryption
from kube_ha.places import adapt_commands
from kube_ha.settings.authorities import FIRST, AuthoritySettings

CA_HOURS: Final = 10 * 365 * 24
"""Lifetime of a CA certificate: ten years, the same as in kubeadm (v1beta4 configuration)."""

ADMIN_HOURS: Final = 365 * 24
ADMIN_RENEWAL_HOURS: Final = 60 * 24
"""Renewal window of the administrator's certificate: `pulumi up` renews it during its last 60 days."""

PASSWORD_LENGTH: Final = 64
"""Number of letters and digits from which a symmetric key is derived. They hold 381 random bits."""

CA_NAMES: Final = {
    "kubernetes-ca": "kubernetes",
    "front-proxy-ca": "front-proxy-ca",
    "etcd-client-ca": "etcd-client-ca",
    "etcd-peer-ca": "etcd-peer-ca",
}
"""Maps each CA's secret name to the common name (CN) in its certificate."""


@dataclass(frozen=True)
class CertificateAuthority:
    certificate: pulumi.Output[str]
    """PEM certificate of the CA that currently signs new certificates."""
    key: pulumi.Output[str]
    trusted: pulumi.Output[str]
    """PEM bundle of all trusted certificates of this CA, with the signing certificate first.

    During a CA rotation, the bundle holds both the old and the new certificate.
    """


@dataclass(frozen=True, kw_only=True)
class PkiArgs:
    authorities: AuthoritySettings = field(default_factory=AuthoritySettings)
    keys: AuthoritySettings = field(default_factory=AuthoritySettings)
    """Rotation state of the service account signing key and of the encryption key for Secrets.

    Each rotation adds a key version. This field selects the active version and the trusted versions.
    """
    protect: bool = False
    """Whether to protect the encryption keys in use. kube-ha 0.4.0 would delete them, so its preview then fails."""
    is_running: bool = False
    """Whether an update of the cluster has completed, so that its encryption keys must not change."""
    exposes_recovery_keys: bool = False
    """Whether an exposed key has encrypted the recovery keys that this stack adopted."""


class Pki(pulumi.ComponentResource):
    uid: pulumi.Output[str]
    """Unique ID of 16 hexadecimal digits. It identifies the cluster in the object store."""
    secrets: dict[str, pulumi.Output[str]]
    """Maps the name of each secret, such as `kubernetes-ca`, to its JSON content.

    The secrets are saved in the cloud's secret store. The kube-ha agent on each machine reads them from there.
    """
    account_keys: pulumi.Output[str]
    """PEM public keys that verify service account tokens. During a key rotation, both the old and the new key are
    included.
    """

    def __init__(self, name: str, args: PkiArgs, opts: pulumi.ResourceOptions | None = None) -> None:
        state = stored_keys.read_state()
        super().__init__(exposed_keys.PKI, name, None, opts)
        self.name, self._args = name, args
        self.generations = args.authorities
        self.keys = args.keys
        self.recovered = load_recovery_keys()
        self.uid = random.RandomId(f"{name}-uid", byte_length=8, opts=self.child).hex
        self._stored = stored_keys.find(state, self.urn, self.uid)
        self.first_unexposed = self._first_unexposed()
        """First generation of `keys` that was never readable in a Pulumi state. It may not exist yet."""
        self.has_derived_keys = False
        """Whether the stack has a key that kube-ha 0.4.0 and earlier would replace."""
        self.cas = {secret: self.create_ca(secret, common_name) for secret, common_name in CA_NAMES.items()}
        self.secrets = {
            **{secret: self.ca_secret(ca) for secret, ca in self.cas.items()},
            "service-account": self.service_accounts(),
            "encryption-at-rest": self.encryption_keys(),
            "bootstrap-token": self.bootstrap_token(),
        }
        self.admin_key = self.private_key("admin")
        self.admin = self.administrator()
        is_exposed = min(self.keys.trusted) < self.first_unexposed
        if is_exposed:
            advice = exposed_keys.ADVICE.format(stack=pulumi.get_stack())
            pulumi.warn(adapt_commands(f"{exposed_keys.WARNING}. {advice}"), self)
        self.register_outputs({"uid": self.uid, exposed_keys.OUTPUT: is_exposed})

    @property
    def child(self) -> pulumi.ResourceOptions:
        return pulumi.ResourceOptions(parent=self)

    def private_key(self, name: str) -> tls.PrivateKey:
        return tls.PrivateKey(f"{self.name}-{name}", algorithm="ECDSA", ecdsa_curve="P256", opts=self.child)

    def create_ca(self, name: str, common_name: str) -> CertificateAuthority:
        """Create a key and a certificate for each trusted version of a CA, and return them as one bundle.

        A CA has more than one trusted version only during a rotation.
        """
        by_generation = {number: self.generation(name, common_name, number) for number in self.generations.trusted}
        certificate, key = by_generation.pop(self.generations.signing)
        others = [other for other, _ in by_generation.values()]
        return CertificateAuthority(certificate, key, pulumi.Output.concat(certificate, *others))

    def generation(self, name: str, common_name: str, number: int) -> tuple[pulumi.Output[str], pulumi.Output[str]]:
        """Return the certificate and private key of one version of a CA.

        `number` is the version. Each CA rotation adds a version. If the stack restores another cluster, version 1 is
        that cluster's CA.
        """
        if number == FIRST and (recovered_keys := self.recovered.get(name)) is not None:
            return pulumi.Output.from_input(recovered_keys["certificate"]), pulumi.Output.secret(recovered_keys["key"])
        name = generation_name(name, number)
        key = self.private_key(name)
        certificate = tls.SelfSignedCert(
            f"{self.name}-{name}",
            private_key_pem=key.private_key_pem,
            subject={"common_name": common_name},
            is_ca_certificate=True,
            set_subject_key_id=True,
            validity_period_hours=CA_HOURS,
            allowed_uses=["cert_signing", "crl_signing", "digital_signature", "key_encipherment"],
            opts=self.child,
        )
        return certificate.cert_pem, pulumi.Output.secret(key.private_key_pem)

    def ca_secret(self, ca: CertificateAuthority) -> pulumi.Output[str]:
        return pulumi.Output.secret(pulumi.Output.json_dumps({"certificate": ca.trusted, "key": ca.key}))

    def service_accounts(self) -> pulumi.Output[str]:
        """Return the keys for service account tokens as a JSON secret.

        The secret holds the private signing key and all trusted public keys. The signing key's public key comes first.
        """
        by_generation = {number: self.service_account(number) for number in self.keys.trusted}
        public, key = by_generation.pop(self.keys.signing)
        others = [other for other, _ in by_generation.values()]
        self.account_keys = pulumi.Output.concat(public, *others)
        document = {"public": self.account_keys, "key": key}
        return pulumi.Output.secret(pulumi.Output.json_dumps(document))

    def service_account(self, number: int) -> tuple[pulumi.Input[str], pulumi.Input[str]]:
        """Return the public and the private key for service account tokens.

        `number` is the version of the key pair. Each key rotation adds a version. If the stack restores another
        cluster, that cluster's key pair is reused and keeps its version.
        """
        recovered_keys = self.recovered.get("service-account")
        if recovered_keys is not None and number == recovery.generation(self.recovered):
            return recovered_keys["public"], recovered_keys["key"]
        key = self.private_key(generation_name("service-account", number))
        return key.public_key_pem, key.private_key_pem

    def encryption_keys(self) -> pulumi.Output[str]:
        """Return the JSON secret with the keys that encrypt Kubernetes Secrets at rest.

        Keys from before each rotation are included, because old snapshots need the old keys.
        """
        recovered_keys = self.recovered.get("encryption-at-rest")
        adopted = encryption.keys_by_name(recovered_keys) if recovered_keys else {}
        by_generation: dict[str, pulumi.Input[str]] = dict(adopted)
        for number in range(FIRST, max(self.keys.trusted) + 1):
            self._require_same_key(number, adopted.get(encryption.name(number)))
            if encryption.name(number) not in by_generation:
                by_generation[encryption.name(number)] = self.encryption_key(number)
        signing = by_generation[encryption.name(self.keys.signing)]
        document = {"key": signing, **(by_generation if len(by_generation) > 1 else {})}
        if encryption.name(self.first_unexposed) in by_generation:
            document[recovery.FIRST_UNEXPOSED] = str(self.first_unexposed)
        return pulumi.Output.secret(pulumi.Output.json_dumps(document))

    def encryption_key(self, number: int) -> pulumi.Output[str]:
        name = generation_name(recovery.ENCRYPTION, number)
        if (RANDOM_BYTES, name) in self._stored:
            return random.RandomBytes(f"{self.name}-{name}", length=encryption.KEY_BYTES, opts=self.child).base64
        return self.symmetric_key(recovery.ENCRYPTION, number)

    def symmetric_key(self, name: str, number: int) -> pulumi.Output[str]:
        """Create one generation of a key. `RandomPassword` is the only random resource whose ID is not its value."""
        self.has_derived_keys = True
        # Undoing the first step of a rotation deletes the key that is not in use yet.
        opts = pulumi.ResourceOptions(parent=self, protect=(self._args.protect and number <= self.keys.signing) or None)
        name = f"{self.name}-{generation_name(name, number)}"
        return random.RandomPassword(name, length=PASSWORD_LENGTH, special=False, opts=opts).result.apply(derive_key)

    def _first_unexposed(self) -> int:
        first = FIRST
        if adopted := self.recovered.get(recovery.ENCRYPTION):
            first += len(encryption.keys_by_name(adopted))
            if not self._args.exposes_recovery_keys:
                first = int(adopted.get(recovery.FIRST_UNEXPOSED, first))
        for number in range(first, max(self.keys.trusted) + 1):
            if (RANDOM_BYTES, generation_name(recovery.ENCRYPTION, number)) in self._stored:
                first = number + 1
        return first

    def _require_same_key(self, number: int, adopted: str | None) -> None:
        """Raise RunError if this update could give an existing encryption key another value."""
        name = generation_name(recovery.ENCRYPTION, number)
        old, password = self._stored.get((RANDOM_BYTES, name)), self._stored.get((RANDOM_PASSWORD, name))
        own = derive_key(password) if password else old
        is_in_use = self._args.is_running and (RANDOM_ID, "uid") in self._stored and number <= self.keys.signing
        setting = f"{recovery.NAMESPACE}:{recovery.NAME}"
        if old and password:
            problem = (
                "exists twice, because kube-ha 0.4.0 or earlier has updated the stack. To return to the original key,"
                " save the output of `pulumi stack export`, then remove the RandomBytes resource of that name from"
                " the state"
            )
        elif is_in_use and not (own or adopted):
            problem = f"is missing. Restore the setting {setting} if the stack had it, or else an earlier Pulumi state"
        elif is_in_use and own and adopted and own != adopted:
            problem = f"differs from the key in {setting}. Remove that setting, because only a new stack can adopt keys"
        else:
            return
        raise pulumi.RunError(f"stack {self.name}:\nthe encryption key {self.name}-{name} {problem}.")

    def bootstrap_token(self) -> pulumi.Output[str]:
        def part(name: str, length: int) -> pulumi.Output[str]:
            return random.RandomPassword(
                f"{self.name}-bootstrap-token-{name}", length=length, upper=False, special=False, opts=self.child
            ).result

        token = pulumi.Output.concat(part("id", 6), ".", part("secret", 16))
        return pulumi.Output.secret(pulumi.Output.json_dumps({"token": token}))

    def administrator(self) -> tls.LocallySignedCert:
        ca = self.cas["kubernetes-ca"]
        request = tls.CertRequest(
            f"{self.name}-admin",
            private_key_pem=self.admin_key.private_key_pem,
            subject={"common_name": "kube-ha-admin", "organization": "kubeadm:cluster-admins"},
            opts=self.child,
        )
        return tls.LocallySignedCert(
            f"{self.name}-admin",
            cert_request_pem=request.cert_request_pem,
            ca_cert_pem=ca.certificate,
            ca_private_key_pem=ca.key,
            validity_period_hours=ADMIN_HOURS,
            early_renewal_hours=ADMIN_RENEWAL_HOURS,
            allowed_uses=["client_auth", "digital_signature"],
            opts=self.child,
        )

    def kubeconfig(self, cluster: str, endpoint: pulumi.Input[str]) -> pulumi.Output[str]:
        """Return the administrator's kubeconfig as a secret. Its certificate is valid for one year.

        Args:
            cluster: Name of the cluster, user and context.
            endpoint: `host:port` that clients connect to.
        """
        ca = self.cas["kubernetes-ca"].trusted
        parts = pulumi.Output.all(endpoint, ca, self.admin.cert_pem, self.admin_key.private_key_pem)
        return pulumi.Output.secret(parts.apply(lambda args: certificate_kubeconfig(cluster, *args)))


def derive_key(password: str) -> str:
    """Return a 32-byte key in base64. Changing this function would make existing Secrets unreadable."""
    return b64encode(sha256(password.encode()).digest()).decode()


def generation_name(name: str, number: int) -> str:
    """Return the Pulumi resource name for version `number` of a key or CA.

    Version 1 has no numeric suffix, so that the resources of existing stacks keep their names.
    """
    return name if number == FIRST else f"{name}-{number}"


def load_recovery_keys() -> Mapping[str, Mapping[str, str]]:
    """Read the recovery keys from the stack configuration. Return an empty mapping if there are none.

    Recovery keys are the CAs and keys of another cluster. A stack needs them to restore that cluster.
    """
    try:
        return recovery.parse(pulumi.Config(recovery.NAMESPACE).get(recovery.NAME))
    except recovery.RecoveryKeysError as error:
        raise pulumi.RunError(str(error)) from None


def certificate_kubeconfig(cluster: str, endpoint: str, ca: str, certificate: str, key: str) -> str:

    def encoded(text: str) -> str:
        return b64encode(text.encode()).decode()

    user = {"client-certificate-data": encoded(certificate), "client-key-data": encoded(key)}
    return kubeconfig.render(cluster, f"https://{endpoint}", encoded(ca), user)
