//! The load balancer before the instances of the gateway. It knows at once which of them are running.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::rc::Rc;

use anyhow::{Context, Result};
use tokio::io::copy_bidirectional;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::spawn_local;

use super::files::Addresses;

#[derive(Default)]
pub(crate) struct Balancer {
    live: RefCell<BTreeSet<usize>>,
    only: Cell<Option<usize>>,
}

impl Balancer {
    pub(super) async fn listen(self: &Rc<Self>, addresses: Addresses) -> Result<()> {
        for port in 0..Addresses::GATEWAY_PORTS {
            let (listener, balancer) = (TcpListener::bind(addresses.balancer(port)).await?, Rc::clone(self));
            spawn_local(async move {
                while let Ok((client, _)) = listener.accept().await {
                    spawn_local(relay(client, balancer.choose().map(|one| addresses.gateway(one, port))));
                }
            });
        }
        Ok(())
    }

    pub(super) fn set_live(&self, gateway: usize, is_live: bool) {
        let mut live = self.live.borrow_mut();
        _ = if is_live { live.insert(gateway) } else { live.remove(&gateway) };
    }

    /// Sends all new connections to one instance, or again to any.
    pub(crate) fn use_only(&self, gateway: Option<usize>) {
        self.only.set(gateway);
    }

    fn choose(&self) -> Option<usize> {
        self.only.get().or_else(|| fastrand::choice(self.live.borrow().iter().copied()))
    }
}

async fn relay(mut client: TcpStream, instance: Option<String>) -> Result<()> {
    let mut instance = TcpStream::connect(instance.context("no instance is running")?).await?;
    copy_bidirectional(&mut client, &mut instance).await?;
    Ok(())
}
