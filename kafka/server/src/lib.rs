//! What the broker and the gateway need to serve Kafka clients. This crate is internal, and may change in any version.

// Reads frames of bounded size from a stream.
mod frames;
// Binds sockets and accepts connections.
mod listen;
// The memory that all connections share.
mod memory;
// The two directions of a connection, with TLS or without.
mod stream;
// The TLS settings of a listener.
mod tls;
// Writes frames without copying their segments together.
mod write;

pub use frames::{Frame, Frames, Readable};
pub use listen::{accept, bind};
pub use memory::{FrameMemory, MemoryShare};
pub use stream::{ReadHalf, WriteHalf, plain_halves, tls_halves};
pub use tls::{ClientCertificates, TlsSettings, TlsSetupError};
pub use write::{within, write_all, write_some};
