//! Lists in pages: sorted by what names their rows, a number of them at a time.

use axum::http::StatusCode;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use strait_http::Problem;
use utoipa::IntoParams;

/// Which part of a list is asked for.
#[derive(Debug, Default, Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct Paging {
    /// Rows of a page; without it all come at once.
    #[param(minimum = 1, maximum = 10_000)]
    limit: Option<usize>,
    /// The `next_page_token` of the page before, with the same filters.
    page_token: Option<String>,
}

impl Paging {
    pub(super) fn is_first(&self) -> bool {
        self.page_token.is_none()
    }

    /// The rows of the page, and the token of the next one.
    pub(super) fn page<T, K: Ord + Serialize + DeserializeOwned>(
        &self,
        rows: impl IntoIterator<Item = T>,
        key: impl Fn(&T) -> K,
    ) -> Result<(Vec<T>, Option<String>), Problem> {
        let after = self.page_token.as_deref().map(key_of::<K>).transpose()?;
        let mut rows: Vec<T> = rows.into_iter().collect();
        rows.sort_by_cached_key(&key);
        if let Some(after) = after {
            let seen = rows.partition_point(|row| key(row) <= after);
            rows.drain(..seen);
        }
        let limit = self.limit.unwrap_or(usize::MAX);
        let is_last = rows.len() <= limit;
        rows.truncate(limit);
        let token = rows.last().filter(|_| !is_last).map(|last| token_of(&key(last)));
        Ok((rows, token))
    }
}

fn token_of(key: &impl Serialize) -> String {
    URL_SAFE_NO_PAD.encode(serde_json::to_vec(key).unwrap_or_default())
}

fn key_of<K: DeserializeOwned>(token: &str) -> Result<K, Problem> {
    let key = URL_SAFE_NO_PAD.decode(token).ok().and_then(|key| serde_json::from_slice(&key).ok());
    key.ok_or_else(|| {
        let detail = format!(
            "invalid page_token `{token}`: expected the next_page_token from the previous page of this list"
        );
        Problem::new(StatusCode::BAD_REQUEST, "bad-parameter", "Bad parameter", detail)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pages_have_every_row_once_while_rows_come_and_go() {
        let page = |rows: &[i32], limit, page_token| {
            let paging = Paging { limit, page_token };
            paging.page(rows.to_vec(), |row| (row / 10, row % 10)).map_err(drop).expect("a page")
        };
        assert_eq!(page(&[21, 3, 12], None, None), (vec![3, 12, 21], None));
        let (first, token) = page(&[21, 3, 12], Some(2), None);
        assert_eq!(first, [3, 12]);
        // The last row of the page before is gone, and others are there.
        assert_eq!(page(&[1, 3, 13, 21], Some(2), token.clone()), (vec![13, 21], None));
        assert_eq!(page(&[3], Some(2), token.clone()), (vec![], None));
        assert_eq!(page(&[13, 21], None, token), (vec![13, 21], None));
    }

    #[test]
    fn a_token_of_another_list_is_refused() {
        for token in ["", "?", "bm8", &token_of(&"orders")] {
            let paging = Paging { limit: None, page_token: Some(token.to_owned()) };
            assert!(paging.page([1], |row| (*row, 0)).is_err(), "{token}");
        }
    }
}
