//! How many replicas new topics get. Unless somebody has changed it, a broker's default is one replica.

/// What MirrorMaker 2 and Connect give their own topics.
const USUAL: i16 = 3;
/// Leaves the number to the cluster.
const CLUSTER_DEFAULT: i16 = -1;

/// The replication factors with which to create a remote topic, each if the target has refused the one before. The original's is tried
/// even beyond the number of brokers, because KRaft also places replicas on brokers that are down. A higher default of the target wins,
/// because its `min.insync.replicas` is made for that.
pub fn remote_replicas(
    replication_factor: i16,
    of_original: usize,
    (brokers, default): (usize, usize),
) -> Vec<i16> {
    if replication_factor != CLUSTER_DEFAULT {
        return vec![replication_factor];
    }
    let counts = [of_original, of_original.min(brokers)].into_iter().filter(|count| *count > default);
    let mut factors = Vec::from_iter(counts.filter_map(|count| i16::try_from(count).ok()));
    factors.dedup();
    factors.push(CLUSTER_DEFAULT);
    factors
}

/// The replicas of a topic that a flow keeps for itself or for MirrorMaker 2's tools. Fewer than three would stop the flow with one
/// broker where two must be in sync.
pub fn internal_replicas(replication_factor: i16, brokers: usize) -> i16 {
    match i16::try_from(brokers).unwrap_or(i16::MAX) {
        // Services such as Event Hubs list one broker, whatever they replicate.
        ..=1 => replication_factor,
        most => replication_factor.max(USUAL.min(most)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_remote_topic_gets_as_many_of_the_replicas_of_its_original_as_the_target_gives() {
        for (replication_factor, of_original, target, expected) in [
            (-1, 3, (6, 1), &[3, -1][..]),
            (-1, 3, (3, 2), &[3, -1]),
            (-1, 3, (2, 1), &[3, 2, -1]),
            (-1, 3, (1, 1), &[3, -1]),
            (-1, 2, (3, 3), &[-1]),
            (-1, 1, (3, 1), &[-1]),
            (-1, 0, (3, 1), &[-1]),
            (2, 3, (1, 1), &[2]),
        ] {
            assert_eq!(remote_replicas(replication_factor, of_original, target), expected);
        }
    }

    #[test]
    fn there_are_three_where_there_are_brokers_for_them() {
        for (replication_factor, brokers, expected) in [
            (2, 3, 3),
            (1, 6, 3),
            (5, 6, 5),
            (2, 2, 2),
            (1, 2, 2),
            (1, 1, 1),
            // The broker refuses it.
            (2, 1, 2),
            (1, 0, 1),
            (-1, 6, 3),
            (-1, 2, 2),
            (-1, 1, -1),
        ] {
            assert_eq!(
                internal_replicas(replication_factor, brokers),
                expected,
                "{replication_factor} {brokers}"
            );
        }
    }
}
