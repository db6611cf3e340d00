//! Connects to Holdfast's nodes, and moves to the next one after an error.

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
            nodes.clients.push(Client::new(endpoint.connect_lazy()));
        }
        if let Ok(token) = env::var("QUEUE_TOKEN") {
            let header = format!("Bearer {token}").parse()?;
            nodes.metadata.insert("authorization", header);
        }
        Ok(nodes)
    }

    /// Repeats a call until Holdfast responds. The timeout covers only the start of a stream.
    pub async fn call<In: Clone, Out>(
        &mut self,
        message: In,
        method: impl AsyncFn(&mut Client, Request<In>) -> Result<Response<Out>, Status>,
    ) -> Result<Out, Status> {
        loop {
            let mut request = Request::new(message.clone());
            *request.metadata_mut() = self.metadata.clone();
            let call = method(&mut self.clients[0], request);
            let status = match timeout(Duration::from_secs(15), call).await {
                Ok(Ok(response)) => return Ok(response.into_inner()),
                Ok(Err(status)) => status,
                Err(_) => Status::deadline_exceeded("no response"),
            };
            self.fail_over(status).await?;
        }
    }

    /// Moves to the next node, or returns the error if a repeat cannot help.
    pub async fn fail_over(&mut self, status: Status) -> Result<(), Status> {
        use Code::{Aborted, InvalidArgument, NotFound, PermissionDenied, Unauthenticated};
        let rejections = [
            Aborted,
            InvalidArgument,
            NotFound,
            PermissionDenied,
            Unauthenticated,
        ];
        // A proxy can send these codes too, but only Holdfast adds details.
        if rejections.contains(&status.code()) && !status.details().is_empty() {
            return Err(status);
        }
        eprintln!("trying the next node after {status}");
        self.clients.rotate_left(1);
        sleep(Duration::from_secs(1)).await;
        Ok(())
    }
}
