//! The options of `aws-msk-iam-auth`.

use super::draft::Draft;

pub(super) const CLIENT_HANDLER: &str = "software.amazon.msk.auth.iam.IAMClientCallbackHandler";
pub(super) const BEARER_HANDLER: &str = "software.amazon.msk.auth.iam.IAMOAuthBearerLoginCallbackHandler";
/// The library's default. Trust policies and audit trails may depend on it.
const SESSION_NAME: &str = "aws-msk-iam-auth";

pub(super) fn translate(draft: &mut Draft<'_, '_>) {
    if draft.has_option("awsMskRegionProvider") {
        draft.refuse_login("the class in awsMskRegionProvider is not supported; set AWS_REGION instead");
    }
    let has_role = draft.copy_option("awsRoleArn", "aws_role_arn");
    // As in the library, the access key serves only to assume the role.
    let has_key = has_role && draft.copy_secret_option("awsRoleAccessKeyId", "aws_access_key_id");
    if has_key {
        draft.copy_secret_option("awsRoleSecretAccessKey", "aws_secret_access_key");
        draft.copy_secret_option("awsRoleSessionToken", "aws_session_token");
    } else {
        draft.copy_option("awsProfileName", "aws_profile");
    }
    if has_role {
        let session_name = draft.option("awsRoleSessionName").unwrap_or_else(|| SESSION_NAME.to_owned());
        draft.put("aws_role_session_name", session_name);
        draft.copy_secret_option("awsRoleExternalId", "aws_role_external_id");
        sts(draft);
    }
    draft.drop_options(&["awsAddDefaultProviders", "awsDebugCreds", "awsMaxRetries", "awsMaxBackOffTimeMs"]);
}

fn sts(draft: &mut Draft<'_, '_>) {
    let region = draft.option("awsStsRegion").filter(|region| region != "aws-global");
    match (draft.is_option_true("awsShouldUseFips"), &region) {
        (false, _) => {}
        // The ordinary endpoints of GovCloud are its FIPS endpoints.
        (true, Some(region)) if region.starts_with("us-gov-") => {}
        (true, Some(region)) => {
            draft.put("aws_sts_endpoint", format!("https://sts-fips.{region}.amazonaws.com/"))
        }
        (true, None) => draft.refuse_login("awsShouldUseFips needs awsStsRegion"),
    }
    if let Some(region) = region {
        draft.put("aws_sts_region", region);
    }
}
