//! Where offsets of one side are at the other, according to a running flow. The copy task owns the maps and answers at once, except for
//! offsets in stored chunks and in the partitions of other workers.

use strait_replicator_core::group::ByPartition;
use tokio::sync::{mpsc, oneshot};

use super::chunk_cache::ChunkCache;
use super::chunk_topic::ChunkTopic;
use super::peers::PeerOffsets;
use super::question::{Answer, Asked, Direction, InTurn, Question, in_turn, questions};

/// Questions that wait for the copy task.
const WAITING: usize = 8;

/// Asks a copy task.
#[derive(Clone)]
pub struct Translator {
    questions: mpsc::Sender<Question>,
    chunks: ChunkCache,
    /// For partitions that other workers copy.
    peers: Option<PeerOffsets>,
}

impl std::fmt::Debug for Translator {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.write_str("Translator")
    }
}

/// The copy task is gone.
#[derive(Clone, Copy, Debug, thiserror::Error)]
#[error("the flow is not running")]
pub struct NotRunningError;

impl Translator {
    pub(in crate::flow) fn new(
        chunks: ChunkTopic,
        peers: Option<PeerOffsets>,
    ) -> (Self, mpsc::Receiver<Question>) {
        let (questions, asked) = mpsc::channel(WAITING);
        (Self { questions, chunks: ChunkCache::new(chunks), peers }, asked)
    }

    /// Forgets the results that the last round of the group sync has not asked for.
    pub(in crate::flow) fn begin_round(&self) {
        self.chunks.begin_round();
    }

    /// One answer for each offset of a partition, in order.
    pub async fn translate(
        &self,
        direction: Direction,
        offsets: ByPartition<Vec<i64>>,
    ) -> Result<InTurn, NotRunningError> {
        let mut translated = ByPartition::new();
        for asked in questions(&offsets) {
            let (answer, answered) = oneshot::channel();
            let question = Question { direction, offsets: asked.clone(), answer };
            self.questions.send(question).await.map_err(|_| NotRunningError)?;
            let mut answers = answered.await.map_err(|_| NotRunningError)?;
            self.ask_peers(direction, &asked, &mut answers).await;
            self.chunks.finish_all(direction, asked, answers, &mut translated).await;
        }
        Ok(in_turn(translated))
    }

    /// Puts in answers about partitions that other workers copy.
    async fn ask_peers(&self, direction: Direction, asked: &[Asked], answers: &mut [Vec<Answer>]) {
        let Some(peers) = &self.peers else { return };
        let (places, asked): (Vec<usize>, Vec<Asked>) = asked
            .iter()
            .enumerate()
            .filter(|(_, (name, _))| peers.has(name))
            .map(|(place, asked)| (place, asked.clone()))
            .unzip();
        if asked.is_empty() {
            return;
        }
        for (place, found) in places.into_iter().zip(peers.answers(direction, &asked).await) {
            if let Some(known) = answers.get_mut(place) {
                *known = found;
            }
        }
    }
}
