//! Connects to Holdfast's nodes, and moves to the next one after an error.

use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::{env, fs, time::Duration};

use tokio::time::{sleep, timeout};
use tonic::metadata::MetadataMap;
use tonic::transport::{Certificate, Channel, ClientTlsConfig, Endpoint};
use tonic::{Code, Request, Response, Status};

tonic::include_proto!("holdfast.basic.v1");

pub type Error = Box<dyn std::error::Error + Send + Sync>;
pub type Client = job_queue_client::JobQueueClient<Channel>;

/// One channel for each node, because `Channel::balance_list` keeps sending to a dead one.
#[derive(Default)]
pub struct Nodes {
    clients: Vec<Client>,
    metadata: MetadataMap,
    turn: AtomicUsize,
}

impl Nodes {
    pub fn from_env() -> Result<Self, Error> {
        let mut nodes = Self::default();
        let addresses = env::var("QUEUE_NODES").unwrap_or("127.0.0.1:7400".into());
        for address in addresses.split(',') {
            let endpoint = match env::var("QUEUE_CA") {
                Ok(ca) => Endpoint::new(format!("https://{address}"))?.tls_config(
                    ClientTlsConfig::new().ca_certificate(Certificate::from_pem(fs::read(ca)?)),
                )?,
                Err(_) => Endpoint::new(format!("http://{address}"))?,
            };
            // Without pings, a worker would wait at a frozen node forever.
            let endpoint = endpoint.http2_keep_alive_interval(Duration::from_secs(10));
            let client = Client::new(endpoint.connect_lazy()).max_decoding_message_size(usize::MAX);
            nodes.clients.push(client);
        }
        if let Ok(token) = env::var("QUEUE_TOKEN") {
            let header = format!("Bearer {token}").parse()?;
            nodes.metadata.insert("authorization", header);
        }
        Ok(nodes)
    }

    pub fn count(&self) -> usize {
        self.clients.len()
    }

    /// Names the node that is in use, for `call_once` and `fail_over`.
    pub fn turn(&self) -> usize {
        self.turn.load(Relaxed)
    }

    /// The timeout covers only the start of a stream.
    pub async fn call_once<In, Out, Call: Future<Output = Result<Response<Out>, Status>>>(
        &self,
        turn: usize,
        message: In,
        method: impl Fn(Client, Request<In>) -> Call,
    ) -> Result<Out, Status> {
        let mut request = Request::new(message);
        *request.metadata_mut() = self.metadata.clone();
        let call = method(self.clients[turn % self.count()].clone(), request);
        match timeout(Duration::from_secs(15), call).await {
            Ok(response) => response.map(Response::into_inner),
            Err(_) => Err(Status::deadline_exceeded("no response")),
        }
    }

    /// Repeats Enqueue, Delete or Fail until it succeeds or its error is final.
    pub async fn call<In: Clone, Out, Call: Future<Output = Result<Response<Out>, Status>>>(
        &self,
        message: In,
        method: impl Fn(Client, Request<In>) -> Call + Copy,
    ) -> Result<Out, Status> {
        loop {
            let turn = self.turn();
            let status = match self.call_once(turn, message.clone(), method).await {
                Ok(response) => return Ok(response),
                Err(status) => status,
            };
            self.fail_over(turn, status).await?;
        }
    }

    /// Leaves the node at which a call has failed, or returns the error if it is final.
    pub async fn fail_over(&self, turn: usize, status: Status) -> Result<(), Status> {
        use Code::{Aborted, InvalidArgument, NotFound, PermissionDenied, Unauthenticated};
        let rejected = matches!(
            status.code(),
            Aborted | InvalidArgument | NotFound | PermissionDenied | Unauthenticated
        );
        // A proxy can send these codes too, but only Holdfast adds details.
        if rejected && !status.details().is_empty() {
            return Err(status);
        }
        eprintln!("trying again after {status}");
        // Calls that fail together move on by only one node.
        self.turn.fetch_max(turn + 1, Relaxed);
        sleep(Duration::from_secs(1)).await;
        Ok(())
    }
}
