//! Settings that change while the flow runs: all but a few take effect without a restart.

use super::CopyTask;
use crate::flow::live::LiveFlow;

impl CopyTask {
    pub(super) fn on_settings(&mut self, live: &LiveFlow) {
        let changed = self.context.flow.changed_keys(&live.flow);
        self.context.flow = live.flow.clone();
        self.reset_rate_limits();
        for index in 0..self.copied.len() {
            if let Some(copied) = self.copied[index].as_mut() {
                let assignment = copied.assignment.clone();
                copied.follow(&assignment, &self.context.flow);
                copied.is_throttled = false;
                copied.request = live.requests.get(&copied.assignment.name).cloned();
                self.apply_offset_rules(index);
                self.touch(index);
            }
        }
        self.share_rate_limits();
        if changed.iter().any(|key| key.name().starts_with("on_") || key.name() == "topic_settings") {
            for index in 0..self.copied.len() {
                self.apply_loss_rules(index, |rules| rules.on_policies_changed());
                self.retry_refused_partition(index);
            }
        }
        self.do_requests();
        if !changed.is_empty() {
            self.show_status();
        }
    }
}
