//! Damages valid requests and responses of every API and version. Whatever the session makes of them must be whole frames, and it must
//! never panic. `PROPTEST_CASES` sets the number of rounds over all of them.

use proptest::prelude::*;
use strait_wire::message::{RequestVisitor, visit_requests};

use super::*;

/// A valid request with a valid response.
#[derive(Default)]
struct Samples(Vec<(Bytes, Bytes)>);

impl Samples {
    fn add<R: Request>(&mut self, request: &R, response: &R::Response) {
        for version in R::MIN_VERSION..=R::MAX_VERSION {
            if let (Ok(request), Ok(response)) =
                (request_frame(request, version, 5, "client"), response_frame::<R>(response, version, 5))
            {
                self.0.push((without_length(&request), without_length(&response)));
            }
        }
    }
}

impl RequestVisitor for Samples {
    fn visit<R: Request>(&mut self) {
        self.add(&R::default(), &R::Response::default());
    }
}

fn samples() -> Vec<(Bytes, Bytes)> {
    let mut samples = Samples::default();
    visit_requests(&mut samples);
    samples.add(&MetadataRequest { topics: Some(Vec::new()), ..Default::default() }, &metadata());
    samples.add(&produce(None, (8, 0), 40), &produced(ErrorCode::NONE));
    samples.add(&produce(Some("payments"), (7, 3), 12), &produced(ErrorCode::NONE));
    samples.add(&fetch(4), &fetched("orders", ErrorCode::NONE, batch((7, 0), 0, false).bytes().repeat(3)));
    samples.add(
        &EndTxnRequest {
            transactional_id: "payments".to_owned(),
            producer_id: 7,
            producer_epoch: 2,
            committed: true,
        },
        &Default::default(),
    );
    samples.0
}

/// Overwrites some bytes, and may cut the frame off.
fn damaged(frame: &Bytes, (changes, cut): &(Vec<(usize, u8)>, Option<usize>)) -> Bytes {
    let mut bytes = frame.to_vec();
    changes.iter().for_each(|(at, byte)| bytes[at % frame.len()] = *byte);
    bytes.truncate(cut.map_or(frame.len(), |cut| cut % frame.len()));
    bytes.into()
}

/// Returns whether both frames have passed.
fn play(request: Bytes, response: Bytes) -> bool {
    let mut session = session();
    let Ok(incoming) = session.read(request) else { return false };
    session.on_switch(&incoming).as_deref().map(without_length);
    drop(session.on_arrival(&incoming, 0));
    match session.on_request(&incoming) {
        Ok(Action::Forward(segments, Some(expected))) => {
            without_length(&segments);
            session.on_response(expected, response).map(|reply| without_length(&reply.segments)).is_ok()
        }
        Ok(Action::Forward(segments, None) | Action::Refuse(segments)) => {
            segments.is_empty() || !without_length(&segments).is_empty()
        }
        Ok(Action::CheckLogin) | Err(_) => false,
    }
}

#[test]
fn every_offered_version_passes_undamaged() {
    let offered =
        Vec::from_iter(samples().into_iter().filter(|(request, _)| session().read(request.clone()).is_ok()));
    assert!(offered.len() > 250, "only {} samples", offered.len());
    for (request, response) in offered {
        assert!(play(request.clone(), response), "API key and version {:?}", &request[..4]);
    }
}

proptest! {
    #[test]
    fn damage_never_causes_a_panic_or_a_broken_frame(
        damage in (prop::collection::vec((any::<usize>(), prop_oneof![any::<u8>(), Just(0), Just(0x7f), Just(0xff)]), 1..5), prop::option::weighted(0.2, any::<usize>()))
    ) {
        for (request, response) in samples() {
            play(damaged(&request, &damage), response.clone());
            play(request, damaged(&response, &damage));
        }
    }
}
