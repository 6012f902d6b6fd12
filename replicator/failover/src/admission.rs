//! What keeps an operation from beginning although it is its [turn](crate::turn).

use crate::operation::{Direction, Operation, OperationKind, Side};
use crate::third_cluster::{Link, LinkKind, from_home, towards_clients};
use crate::way_back::WayBack;

/// The clients of a topic work at a third cluster, or beyond it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Elsewhere {
    pub topic: String,
    pub cluster: String,
    /// They have moved there from the origin. Otherwise the origin has only a copy of their topic.
    pub have_left: bool,
    /// That cluster does not answer.
    pub is_lost: bool,
    /// A failback is taking them there. It is stored at the origin, so it continues as soon as that cluster answers.
    pub are_failing_back: bool,
    /// An operation is still taking them from there to the origin, which may lack the offsets of their groups.
    pub are_arriving: bool,
    /// An operation of any kind is still taking them there.
    pub are_leaving: bool,
    /// They work at the origin after all, but have moved there from that cluster, which only the origin copies back to.
    pub have_come: bool,
}

impl Elsewhere {
    /// `None` if the clients of the topic work at the origin of a move to `destination`, and no other pair has moved or is moving them.
    pub fn of(topic: &str, links: &[Link<'_>], destination: &str) -> Option<Self> {
        let at = |link: &Link<'_>| Self {
            topic: topic.to_owned(),
            cluster: link.cluster.to_owned(),
            ..Self::default()
        };
        let away = towards_clients(links, destination).map(|link| Self {
            have_left: link.kind == LinkKind::Outbound,
            are_failing_back: link.departing_by == Some(OperationKind::Failback),
            are_leaving: link.departing_by.is_some(),
            ..at(&link)
        });
        let arriving =
            || links.iter().find(|link| link.is_arriving).map(|link| Self { are_arriving: true, ..at(link) });
        let come = || from_home(links, destination).map(|link| Self { have_come: true, ..at(&link) });
        away.or_else(arriving).or_else(come)
    }
}

/// What is known about a pair of clusters, and about the flows around it, when an operation is asked for.
#[derive(Clone, Debug)]
pub struct Admission {
    /// The moving topics whose clients do not work at the origin, or have left the destination for a third cluster.
    pub elsewhere: Vec<Elsewhere>,
    pub way_back: WayBack,
    /// Strait derives the reverse flow, because no user has configured one.
    pub derives_way_back: bool,
    /// A moving topic that returns to the source by way of a third cluster.
    pub circling_topic: Option<String>,

    /// In a move of single topics: one of them that the clients of a gateway use.
    pub gateway_topic: Option<String>,
    /// The flow's copies have no producer id, so nobody can tell them from the records of applications.
    pub copies_anonymously: bool,
    /// A topic of moved clients that has another remote name now, and the name under which they work.
    pub renamed: Option<(String, String)>,
}

/// Why an operation does not begin.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Refusal {
    /// It would open a second cluster for a topic.
    SecondCluster(Elsewhere),
    /// Single topics are to move, which needs a reverse flow that Strait derives.
    ConfiguredWayBack,
    /// This topic would move without the others that the clients of a gateway use.
    SplitsGateway {
        topic: String,
    },
    UnfitWayBack {
        reason: String,
    },
    /// The reverse flow would be a second path for this topic.
    Ring {
        topic: String,
    },
    /// The clients of this topic have not returned to the cluster `home`.
    Onward {
        topic: String,
        home: String,
    },
    AnonymousCopies,
    /// The clients of this topic work under a name that the flow no longer gives it.
    Renamed {
        topic: String,
        remote_topic: String,
    },
}

impl Admission {
    pub fn new(way_back: WayBack, derives_way_back: bool) -> Self {
        Self {
            elsewhere: Vec::new(),
            way_back,
            derives_way_back,
            circling_topic: None,
            gateway_topic: None,
            copies_anonymously: false,
            renamed: None,
        }
    }

    pub fn admit(self, operation: &Operation) -> Result<(), Refusal> {
        let Operation { kind, options, .. } = *operation;
        // People also pass --force to get past a failed check, so it overrules only a cluster that is lost.
        let is_allowed = |one: &Elsewhere| match one {
            Elsewhere { are_failing_back: true, .. } if !operation.is_emergency() => false,
            Elsewhere { are_arriving: true, .. } => operation.is_emergency(),
            Elsewhere { have_come: true, .. } => true,
            Elsewhere { have_left: true, .. } => options.force && one.is_lost,
            _ => options.force,
        };
        if let Some(one) = self.elsewhere.iter().find(|one| !is_allowed(one)) {
            return Err(Refusal::SecondCluster(one.clone()));
        }
        if let Some(topic) = self.gateway_topic {
            return Err(Refusal::SplitsGateway { topic });
        }
        if !operation.topics.is_empty() && !self.derives_way_back {
            return Err(Refusal::ConfiguredWayBack);
        }
        // A failover is always possible. All that follows is refused because it could not be exact.
        if operation.is_emergency() {
            return Ok(());
        }
        if let Some((topic, remote_topic)) = self.renamed {
            return Err(Refusal::Renamed { topic, remote_topic });
        }
        if let WayBack::Unfit { reason } = self.way_back
            && (kind != OperationKind::Promote || options.reverse)
        {
            return Err(Refusal::UnfitWayBack { reason });
        }
        if let Some(topic) = self.circling_topic.filter(|_| kind.leaves() == Side::Source) {
            return Err(Refusal::Ring { topic });
        }
        // Clients that have failed over can always return.
        if matches!(kind, OperationKind::Reverse | OperationKind::Failback) {
            return Ok(());
        }
        if let Some(Elsewhere { topic, cluster, .. }) = self.elsewhere.into_iter().find(|one| one.have_come) {
            return Err(Refusal::Onward { topic, home: cluster });
        }
        if self.copies_anonymously { Err(Refusal::AnonymousCopies) } else { Ok(()) }
    }
}

/// The direction whose failed readiness checks stop an operation.
///
/// A move back is judged only while a derived reverse flow runs. One that does not run yet is started by the failback, which then waits
/// for it, and one that a user has configured fails a check as long as its source has no topics of its own.
pub fn must_be_ready(operation: &Operation, runs_derived_way_back: bool) -> Option<Direction> {
    match operation.kind {
        _ if operation.options.force || operation.is_emergency() => None,
        OperationKind::Promote | OperationKind::Failover => Some(Direction::Forward),
        OperationKind::Failback if runs_derived_way_back => Some(Direction::Back),
        OperationKind::Failback | OperationKind::Reverse => None,
    }
}

#[cfg(test)]
mod tests {
    use super::OperationKind::{Failback, Failover, Promote};
    use super::*;
    use crate::operation::Options;

    fn begun(kind: OperationKind) -> Operation {
        Operation::new("east--west", kind, Options::default(), 0)
    }

    fn with(mut operation: Operation, change: fn(&mut Options)) -> Operation {
        change(&mut operation.options);
        operation
    }

    fn forced(operation: Operation) -> Operation {
        with(operation, |options| options.force = true)
    }

    fn plain() -> Admission {
        Admission::new(WayBack::Inverse, true)
    }

    #[test]
    fn force_opens_a_second_cluster_only_if_the_active_one_is_lost() {
        for (have_left, is_lost, operation, is_admitted) in [
            (true, false, forced(begun(Promote)), false),
            (true, true, begun(Failover), false),
            (true, true, forced(begun(Failover)), true),
            (false, false, begun(Failover), false),
            (false, false, forced(begun(Promote)), true),
        ] {
            let one = Elsewhere { have_left, is_lost, ..Elsewhere::default() };
            let verdict = Admission { elsewhere: vec![one.clone()], ..plain() }.admit(&operation);
            assert_eq!(verdict.err(), (!is_admitted).then_some(Refusal::SecondCluster(one)), "{operation:?}");
        }
    }

    #[test]
    fn only_an_operation_that_copies_back_needs_a_way_back() {
        let unfit = Admission::new(WayBack::Unfit { reason: String::new() }, false);
        let ring = Admission { circling_topic: Some("orders".to_owned()), ..plain() };
        let single = Operation { topics: ["orders".to_owned()].into(), ..begun(Failover) };
        for (admission, operation, expected) in [
            (&unfit, begun(Failback), Some(Refusal::UnfitWayBack { reason: String::new() })),
            (&unfit, with(begun(Promote), |options| options.reverse = false), None),
            (&unfit, begun(Failover), None),
            (&unfit, single, Some(Refusal::ConfiguredWayBack)),
            (&ring, begun(Promote), Some(Refusal::Ring { topic: "orders".to_owned() })),
            (&ring, begun(Failback), None),
        ] {
            assert_eq!(admission.clone().admit(&operation).err(), expected, "{operation:?}");
        }
    }

    #[test]
    fn what_cannot_be_exact_is_refused_even_with_force_but_clients_can_fail_over_and_return() {
        let (topic, other) = ("orders".to_owned(), "east".to_owned());
        let guests = Elsewhere {
            topic: topic.clone(),
            cluster: other.clone(),
            have_come: true,
            ..Elsewhere::default()
        };
        for (admission, refusal, can_return) in [
            (
                Admission { circling_topic: Some(topic.clone()), ..plain() },
                Refusal::Ring { topic: topic.clone() },
                true,
            ),
            (
                Admission { elsewhere: vec![guests], ..plain() },
                Refusal::Onward { topic: topic.clone(), home: other.clone() },
                true,
            ),
            (Admission { copies_anonymously: true, ..plain() }, Refusal::AnonymousCopies, true),
            (
                Admission { renamed: Some((topic.clone(), other.clone())), ..plain() },
                Refusal::Renamed { topic: topic.clone(), remote_topic: other.clone() },
                false,
            ),
        ] {
            let drill = Operation { is_drill: true, ..begun(Failover) };
            for planned in [begun(Promote), with(begun(Promote), |options| options.reverse = false), drill] {
                assert_eq!(admission.clone().admit(&forced(planned)), Err(refusal.clone()));
            }
            assert_eq!(admission.clone().admit(&begun(Failover)), Ok(()), "{refusal:?}");
            assert_eq!(admission.admit(&begun(Failback)).is_ok(), can_return, "{refusal:?}");
        }
    }

    #[test]
    fn not_even_force_splits_the_clients_of_a_gateway() {
        let admission = Admission { gateway_topic: Some("orders".to_owned()), ..plain() };
        for kind in [Promote, Failover, Failback] {
            let single = Operation { topics: ["orders".to_owned()].into(), ..forced(begun(kind)) };
            assert_eq!(
                admission.clone().admit(&single),
                Err(Refusal::SplitsGateway { topic: "orders".to_owned() })
            );
        }
    }

    #[test]
    fn a_planned_move_needs_the_readiness_of_the_flow_that_copies_towards_its_destination() {
        for (operation, runs_derived_way_back, expected) in [
            (begun(Promote), false, Some(Direction::Forward)),
            (forced(begun(Promote)), false, None),
            (begun(Failover), false, None),
            (Operation { is_drill: true, ..begun(Failover) }, false, Some(Direction::Forward)),
            (begun(Failback), true, Some(Direction::Back)),
            (begun(Failback), false, None),
        ] {
            assert_eq!(must_be_ready(&operation, runs_derived_way_back), expected, "{operation:?}");
        }
    }

    #[test]
    fn no_planned_move_begins_while_a_failback_takes_the_same_clients_elsewhere() {
        let one = Elsewhere { are_failing_back: true, is_lost: true, ..Elsewhere::default() };
        for (operation, is_admitted) in [(forced(begun(Promote)), false), (forced(begun(Failover)), true)] {
            let verdict = Admission { elsewhere: vec![one.clone()], ..plain() }.admit(&operation);
            assert_eq!(verdict.is_ok(), is_admitted, "{operation:?}");
        }
    }

    #[test]
    fn only_a_failover_begins_while_clients_are_still_arriving() {
        let one = Elsewhere { are_arriving: true, ..Elsewhere::default() };
        for (operation, is_admitted) in [(forced(begun(Promote)), false), (begun(Failover), true)] {
            let verdict = Admission { elsewhere: vec![one.clone()], ..plain() }.admit(&operation);
            assert_eq!(verdict.is_ok(), is_admitted, "{operation:?}");
        }
    }
}
