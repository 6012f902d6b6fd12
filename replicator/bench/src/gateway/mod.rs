//! What the gateway costs after a switch, beside HAProxy and a direct connection to the same broker.

// The requests of one turn.
mod load;
// The ranges of the figures, and the bars.
mod report;
// The brokers and the proxies.
mod stage;

use std::path::PathBuf;

use serde::Serialize;
use tracing::info;

use crate::error::BenchError;
use crate::rounds::order;

pub use report::{Bar, GatewayFigure, GatewayReport};

use load::{Costs, Load};
use stage::Stage;

/// What to measure.
#[derive(Clone, Debug)]
pub struct GatewayOptions {
    /// The executable of Strait.
    pub program: PathBuf,
    /// The executable of HAProxy.
    pub haproxy: PathBuf,
    /// Bytes of large batches that each turn produces and fetches.
    pub bytes: u64,
    /// Small requests of each turn.
    pub requests: u32,
    pub rounds: u32,
}

/// How the load reaches the broker.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
enum Route {
    Direct,
    Haproxy,
    Gateway,
}

/// One route's turn in a measured round.
#[derive(Clone, Debug, Serialize)]
struct Run {
    round: u32,
    route: Route,
    #[serde(flatten)]
    costs: Costs,
}

/// Switches a gateway once, and then measures each route in each round. Round 0 warms up the broker and the proxies.
pub async fn measure(options: &GatewayOptions) -> Result<GatewayReport, BenchError> {
    let stage = Stage::start(options).await?;
    let mut runs = Vec::new();
    for round in 0..=options.rounds {
        info!(round, rounds = options.rounds, is_warm_up = round == 0, "starting a round");
        for route in order(&[Route::Direct, Route::Haproxy, Route::Gateway], round) {
            let topic = format!("bench-{round}-{route:?}").to_lowercase();
            let load = Load { route, endpoint: stage.endpoint(route), topic, producer: stage.producer };
            let (topic, bytes, requests) = (load.topic.clone(), options.bytes, options.requests);
            stage.create(&topic).await?;
            // The event loop stays free to notice an interrupt.
            let turn = tokio::task::spawn_blocking(move || load.run(bytes, requests));
            let costs = turn.await.map_err(|_| BenchError::DriverEnded)??;
            stage.delete(&topic).await?;
            runs.extend((round > 0).then_some(Run { round, route, costs }));
        }
    }
    Ok(GatewayReport::new(runs))
}
