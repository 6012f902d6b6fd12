//! Who may call what.

use axum::http::StatusCode;
use serde::Serialize;

use super::{ANONYMOUS, AdminTokenFile};
use crate::problem::Problem;

/// What a caller may do. Each role includes those before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Role {
    /// Reads.
    Viewer,
    /// Changes how flows run.
    Operator,
    /// Changes which flows there are, and their settings.
    Admin,
}

impl Role {
    pub const ALL: [Self; 3] = [Self::Viewer, Self::Operator, Self::Admin];

    /// Its name in files, answers and the log.
    pub fn name(self) -> &'static str {
        match self {
            Self::Viewer => "viewer",
            Self::Operator => "operator",
            Self::Admin => "admin",
        }
    }
}

/// What a request shows of its caller.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Proof {
    /// Neither a token nor a certificate.
    None,
    /// A token or certificate that the tokens file does not have.
    Unknown,
    Known(Role),
}

/// Where a request comes from, and what it shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Call {
    pub(super) proof: Proof,
    /// From this machine, and not passed on by a proxy.
    pub(super) is_local: bool,
}

/// Why a call is refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Refusal {
    NoToken,
    UnknownToken,
    RoleTooLow {
        role: Role,
        needed: Role,
    },
    /// There are no tokens with which others could call it.
    OnlyLocal,
}

pub(super) fn decide(needed: Role, call: Call, has_tokens: bool) -> Result<(), Refusal> {
    if !has_tokens {
        return if call.is_local { Ok(()) } else { Err(Refusal::OnlyLocal) };
    }
    match call.proof {
        Proof::None => Err(Refusal::NoToken),
        Proof::Unknown => Err(Refusal::UnknownToken),
        Proof::Known(role) if role >= needed => Ok(()),
        Proof::Known(role) => Err(Refusal::RoleTooLow { role, needed }),
    }
}

/// The role of a caller that is let in.
pub(super) fn role_of(call: Call, has_tokens: bool) -> Role {
    match call.proof {
        Proof::Known(role) if has_tokens => role,
        _ if !has_tokens && call.is_local => Role::Admin,
        _ => Role::Viewer,
    }
}

impl Refusal {
    /// What is answered to `caller`, who has the name of its certificate if that is all it shows.
    pub(super) fn problem(self, caller: &str, admin_token: Option<&AdminTokenFile>) -> Problem {
        let place = admin_token.map(|file| {
            format!(
                "the file {}, which root can read on the machine or in the container where Strait runs",
                file.0.display()
            )
        });
        let (status, kind, title, detail) = match self {
            Self::NoToken => {
                let hint = place
                    .map(|place| format!(". The administrator's token is in {place}"))
                    .unwrap_or_default();
                let detail = format!(
                    "authentication is required: send a token in the header `Authorization: Bearer TOKEN`{hint}"
                );
                (StatusCode::UNAUTHORIZED, "no-token", "Not authenticated", detail)
            }
            Self::UnknownToken => {
                let detail = match caller {
                    ANONYMOUS => {
                        format!("the token is not in {}", place.as_deref().unwrap_or("http.tokens_file"))
                    }
                    subject => {
                        format!("http.tokens_file has no entry for the client certificate of `{subject}`")
                    }
                };
                (StatusCode::UNAUTHORIZED, "unknown-token", "Not authenticated", detail)
            }
            Self::RoleTooLow { role, needed } => {
                let detail = format!(
                    "this request requires the role {}, but {caller} has the role {}",
                    needed.name(),
                    role.name()
                );
                (StatusCode::FORBIDDEN, "role-too-low", "Not allowed", detail)
            }
            Self::OnlyLocal => {
                let detail = "this server has no tokens, so other machines get only /livez, /readyz and /metrics. Send the request from the \
                              machine or container where Strait runs, or set http.tokens_file there and send one of its tokens";
                (StatusCode::FORBIDDEN, "only-local", "Not allowed", detail.to_owned())
            }
        };
        Problem::new(status, kind, title, detail)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// What is expected for each combination, with roles in ascending order.
    #[test]
    fn every_combination_is_decided() {
        let [viewer, operator, admin] = Role::ALL;
        let proofs =
            [Proof::None, Proof::Unknown, Proof::Known(viewer), Proof::Known(operator), Proof::Known(admin)];
        // With tokens, by needed role: what each proof gets. Where a call is from makes no difference.
        let with_tokens = [(viewer, "??yyy"), (operator, "??-yy"), (admin, "??--y")];
        for (needed, expected) in with_tokens {
            for is_local in [false, true] {
                let found = proofs.map(|proof| match decide(needed, Call { proof, is_local }, true) {
                    Ok(()) => 'y',
                    Err(Refusal::NoToken | Refusal::UnknownToken) => '?',
                    Err(Refusal::RoleTooLow { role, needed }) if role < needed => '-',
                    Err(other) => panic!("{other:?}"),
                });
                assert_eq!(String::from_iter(found), expected, "{needed:?}, local: {is_local}");
            }
        }
        // Without tokens neither role nor proof makes a difference.
        for (is_local, expected) in [(false, Err(Refusal::OnlyLocal)), (true, Ok(()))] {
            for needed in Role::ALL {
                for proof in proofs {
                    let call = Call { proof, is_local };
                    assert_eq!(decide(needed, call, false), expected, "{needed:?} {call:?}");
                }
            }
        }
    }

    #[test]
    fn callers_without_a_token_have_the_lowest_role_unless_they_are_local() {
        let table = [
            (Proof::None, false, false, Role::Viewer),
            (Proof::None, true, false, Role::Admin),
            (Proof::None, true, true, Role::Viewer),
            (Proof::Unknown, true, true, Role::Viewer),
            (Proof::Known(Role::Operator), false, true, Role::Operator),
        ];
        for (proof, is_local, has_tokens, expected) in table {
            assert_eq!(role_of(Call { proof, is_local }, has_tokens), expected, "{proof:?} {is_local}");
        }
    }
}
