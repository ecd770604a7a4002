"""Mock Google Cloud resources for KMS keys, service accounts, enabled APIs and IAM members."""

from typing import Final

from kube_ha.offline.plugins.mock_provider import Properties
from tests.emulation.providers.gcp.discovery import Method
from tests.emulation.providers.gcp.kind import kind, stable_number
from tests.emulation.providers.gcp.request import RequestMapping, To
from tests.emulation.providers.published import Kind

IN_LOCATION: Final = "projects/{project}/locations/{location}"
SERVICE: Final = "projects/{project}/services/{service}"


def account_outputs(identity: str, inputs: Properties) -> Properties:
    email = identity.rsplit("/", 1)[1]
    return {"name": identity, "email": email, "member": f"serviceAccount:{email}", "uniqueId": stable_number(identity)}


def service_agent_outputs(identity: str, inputs: Properties) -> Properties:
    email = f"service-1@gcp-sa-{inputs['service'].split('.')[0]}.iam.gserviceaccount.com"
    return {"email": email, "member": f"serviceAccount:{email}"}


def iam_member_kind(method: Method, resource: str, resource_properties: str, needs: str = "") -> Kind:
    """Return an IAM member resource type. The provider reads the policy, adds one binding and writes the policy back.

    Args:
        resource: Template for the ID of the resource that the policy applies to.
        resource_properties: Space-separated names of the properties in that template.
    """
    binding = {"role": To("policy.bindings.0.role"), "member": To("policy.bindings.0.members.0")}
    return kind(
        RequestMapping(method=method, parameters={"resource": resource}, mapping=binding),
        f"{resource}/{{role}}/{{member}}",
        outputs=lambda identity, inputs: {"etag": stable_number(identity)},
        fixed=f"{resource_properties} role member",
        named=None,
        needs=needs,
    )


KINDS: Final = {
    "gcp:kms/keyRing:KeyRing": kind(
        RequestMapping(
            method=Method("cloudkms.v1", "projects.locations.keyRings.create"),
            parameters={"parent": IN_LOCATION, "keyRingId": "{name}"},
        ),
        f"{IN_LOCATION}/keyRings/{{name}}",
        fixed="name project location",
    ),
    "gcp:kms/cryptoKey:CryptoKey": kind(
        RequestMapping(
            method=Method("cloudkms.v1", "projects.locations.keyRings.cryptoKeys.create"),
            parameters={"parent": "{keyRing}", "cryptoKeyId": "{name}"},
        ),
        "{keyRing}/cryptoKeys/{name}",
        fixed="name keyRing purpose destroyScheduledDuration",
        labelled=True,
    ),
    "gcp:kms/cryptoKeyIAMMember:CryptoKeyIAMMember": iam_member_kind(
        Method("cloudkms.v1", "projects.locations.keyRings.cryptoKeys.setIamPolicy"), "{cryptoKeyId}", "cryptoKeyId"
    ),
    "gcp:serviceaccount/account:Account": kind(
        RequestMapping(
            method=Method("iam.v1", "projects.serviceAccounts.create"),
            parameters={"name": "projects/{project}"},
            mapping={"displayName": To("serviceAccount.displayName"), "description": To("serviceAccount.description")},
        ),
        "projects/{project}/serviceAccounts/{accountId}@{project}.iam.gserviceaccount.com",
        outputs=account_outputs,
        fixed="accountId project",
        named=None,
    ),
    "gcp:projects/iAMMember:IAMMember": iam_member_kind(
        Method("cloudresourcemanager.v1", "projects.setIamPolicy"), "{project}", "project"
    ),
    "gcp:projects/service:Service": kind(
        RequestMapping(
            method=Method("serviceusage.v1", "services.enable"),
            parameters={"name": SERVICE},
            provider_only=frozenset({"disableOnDestroy"}),
        ),
        "{project}/{service}",
        fixed="project service",
        named=None,
    ),
    "gcp:projects/serviceIdentity:ServiceIdentity": kind(
        RequestMapping(
            method=Method("serviceusage.v1beta1", "services.generateServiceIdentity"), parameters={"parent": SERVICE}
        ),
        SERVICE,
        outputs=service_agent_outputs,
        fixed="project service",
        named=None,
    ),
}
