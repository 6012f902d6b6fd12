//! What a controller of Kafka 4.3.1 answered and decided (`golden/Controller.java`), replayed into the model.

use strait_broker_core::replica::{Assignment, IsrProposal};
use strait_wire::error_code::ErrorCode;

use crate::replicas::controller::{Controller, Election};

const RECORDED: &str = include_str!("../golden/controller-4.3.1.txt");
const BROKERS: i32 = 5;

#[test]
fn the_model_decides_as_kafkas_controller() {
    let mut controller = Controller::new(BROKERS, vec![0], 1);
    for (number, line) in (1..).zip(RECORDED.lines()) {
        let (step, state) = line.split_once(" => ").expect(line);
        replay(&mut controller, step);
        assert_eq!(describe(&controller), state, "line {number}: {step}");
    }
    assert!(RECORDED.lines().count() > 500);
}

fn replay(controller: &mut Controller, step: &str) {
    let number = |word: &str| word.parse::<i32>().expect(step);
    let list = |word: &str| serde_json::from_str::<Vec<i32>>(word).expect(step);
    // An epoch that is behind must not be -1, which is not checked.
    let with_epoch =
        |(id, behind): (i32, i32)| (id, if behind > 0 { -2 } else { controller.brokers[&id].epoch });
    match step.split(' ').collect::<Vec<_>>()[..] {
        ["create", replicas, min_isr] => {
            *controller = Controller::new(BROKERS, list(replicas), number(min_isr) as usize)
        }
        ["fence", id] => controller.fence(number(id)),
        ["unfence", id] => controller.unfence(number(id)),
        ["shutdown", id] => controller.begin_shutdown(number(id)),
        ["register", id, "clean"] => {
            controller.register(number(id), Some(controller.brokers[&number(id)].epoch))
        }
        ["register", id, "unclean"] => controller.register(number(id), None),
        ["elect", "preferred"] => controller.elect(Election::Preferred),
        ["elect", "unclean"] => controller.elect(Election::Unclean),
        ["reassign", replicas] => controller.reassign(&list(replicas)),
        ["alter", sender, behind, leader_epoch, partition_epoch, members, lags, error] => {
            let members = list(members).into_iter().zip(list(lags)).map(with_epoch).collect();
            let proposal = IsrProposal {
                leader_epoch: number(leader_epoch),
                partition_epoch: number(partition_epoch),
                members,
            };
            let sender = with_epoch((number(sender), number(behind)));
            let answer = controller.alter_partition(sender, &proposal);
            assert_eq!(answer.err().unwrap_or(ErrorCode::NONE).name(), error, "{step}");
        }
        _ => panic!("unknown step `{step}`"),
    }
}

fn describe(controller: &Controller) -> String {
    let Assignment { leader, leader_epoch, partition_epoch, replicas, isr, is_recovering } =
        controller.assignment();
    let elr = Vec::from_iter(&controller.partition.elr);
    let recovery = if *is_recovering { "RECOVERING" } else { "RECOVERED" };
    format!("leader {leader} epochs {leader_epoch} {partition_epoch} replicas {replicas:?} isr {isr:?} elr {elr:?} {recovery}")
        .replace(", ", ",")
}
