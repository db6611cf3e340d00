//! A Holdfast producer and worker. Copy this file into your program.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed};
use std::time::{Duration, Instant};

use tokio::time::{sleep, timeout};
use tonic::metadata::MetadataMap;
use tonic::transport::{Channel, Endpoint};
use tonic::{Code, Request, Response, Status};
use uuid::Uuid;

pub mod pb {
    tonic::include_proto!("holdfast.v1");
}

pub type Error = Box<dyn std::error::Error + Send + Sync>;
type Node = pb::holdfast_client::HoldfastClient<Channel>;

const RETRY_FOR: Duration = Duration::from_secs(20); // longer than an election
const ATTEMPT: Duration = Duration::from_secs(3); // then the next node gets the call
const RESERVE_WAIT: Duration = Duration::from_secs(2); // also how long an idle worker takes to stop
const RETRY_PAUSE: Duration = Duration::from_millis(100);
const JOB_TIMEOUT: Duration = Duration::from_secs(3600);
const REPORT_CHARS_MAX: usize = 8192; // the server keeps no more of a failure's text
const CAUSES_MAX: usize = 10;

/// One connection per node.
#[derive(Default)]
pub struct Client {
    endpoints: Vec<String>,
    nodes: Vec<Node>,
    metadata: MetadataMap,
    name: String,
    current: AtomicUsize,
    stopping: AtomicBool,
}

impl Client {
    /// Takes "HOST:PORT,HOST:PORT". For TLS, use `https` and add a `tls_config` below.
    pub fn new(endpoints: &str, token: Option<String>) -> Result<Arc<Self>, Error> {
        let mut client = Self::default();
        for endpoint in endpoints.split(',') {
            client.endpoints.push(endpoint.trim().into());
            let endpoint = Endpoint::from_shared(format!("http://{}", endpoint.trim()))?;
            let node = Node::new(endpoint.connect_timeout(ATTEMPT).connect_lazy());
            client.nodes.push(node.max_decoding_message_size(128 << 20));
        }
        if let Some(token) = token.filter(|token| !token.is_empty()) {
            // Remove this check when you add TLS above.
            let variable = |name| std::env::var(name).unwrap_or_default().to_lowercase();
            let off = ["", "0", "false", "no", "off"].contains(&&*variable("HOLDFAST_USE_TLS"));
            if !off || !variable("HOLDFAST_CA").is_empty() {
                return Err("HOLDFAST_USE_TLS or HOLDFAST_CA asks for TLS: add a tls_config".into());
            }
            let header = format!("Bearer {}", token.trim()).parse()?;
            client.metadata.insert("authorization", header);
        }
        let host = std::fs::read_to_string("/proc/sys/kernel/hostname")
            .or_else(|_| std::env::var("HOSTNAME"))
            .unwrap_or_default();
        client.name = format!("{}:{}", host.trim(), std::process::id());
        Ok(Arc::new(client))
    }

    /// Returns the job's id once the job is on stable storage.
    pub async fn enqueue(&self, queue: &str, body: impl Into<Vec<u8>>) -> Result<u64, Status> {
        let job = pb::JobSpec {
            body: body.into(),
            ..Default::default()
        };
        Ok(self.enqueue_with_result(queue, job).await?.job_id)
    }

    /// Like `enqueue`, but takes all options and also says whether the job was a duplicate.
    pub async fn enqueue_with_result(
        &self,
        queue: &str,
        job: pb::JobSpec,
    ) -> Result<pb::EnqueueResult, Status> {
        let request = pb::EnqueueRequest {
            queue: queue.into(),
            jobs: vec![job],
            request_id: Uuid::new_v4().to_string(),
            ..Default::default()
        };
        let method = |mut node: Node, request| async move { node.enqueue(request).await };
        let result = self.call(ATTEMPT, request, method).await?.results.remove(0);
        match result.error {
            Some(error) => Err(Status::new(error.code.into(), error.message)),
            None => Ok(result),
        }
    }

    /// Handles jobs with a timeout of an hour.
    pub async fn work(
        self: &Arc<Self>,
        queue: &str,
        concurrency: usize,
        stop: impl Future + Send + 'static,
        handler: impl Fn(&pb::Job, &AtomicBool) -> Result<(), Error> + Clone + Send + 'static,
    ) -> Result<(), Status> {
        self.work_with_timeout(queue, concurrency, JOB_TIMEOUT, stop, handler)
            .await
    }

    /// Handles jobs until `stop` completes, and finishes running jobs. Fails if the server refuses
    /// the worker, or if more than `concurrency` handlers are still running after their timeout.
    ///
    /// Handlers run on threads and may block. An error or a panic fails the job. The flag says that
    /// the lease is lost or the timeout is over. The job is then retried, whatever the result.
    pub async fn work_with_timeout(
        self: &Arc<Self>,
        queue: &str,
        concurrency: usize,
        limit: Duration,
        stop: impl Future + Send + 'static,
        handler: impl Fn(&pb::Job, &AtomicBool) -> Result<(), Error> + Clone + Send + 'static,
    ) -> Result<(), Status> {
        if concurrency == 0 || limit.is_zero() {
            let message = "concurrency and timeout must be positive";
            return Err(Status::invalid_argument(message));
        }
        let stuck = Arc::new(AtomicUsize::new(0));
        let client = self.clone();
        tokio::spawn(async move {
            stop.await;
            client.stopping.store(true, Relaxed);
        });
        let mut tasks = tokio::task::JoinSet::new();
        for _ in 0..concurrency {
            let (client, queue, handler) = (self.clone(), queue.to_owned(), handler.clone());
            let stuck = stuck.clone();
            tasks.spawn(async move {
                while !client.stopping.load(Relaxed) {
                    let count = stuck.load(Relaxed);
                    let result = if count > concurrency {
                        let message = format!("{count} handlers are stuck; restart the worker");
                        Err(Status::aborted(message))
                    } else {
                        client
                            .work_once(&queue, limit, &stuck, handler.clone())
                            .await
                    };
                    match result {
                        Ok(()) => {}
                        Err(error) if is_temporary(&error) => eprintln!("holdfast: {error}"),
                        Err(error) => {
                            client.stopping.store(true, Relaxed);
                            return Err(error);
                        }
                    }
                }
                Ok(())
            });
        }
        tasks.join_all().await.into_iter().collect()
    }

    async fn work_once(
        self: &Arc<Self>,
        queue: &str,
        limit: Duration,
        stuck: &Arc<AtomicUsize>,
        handler: impl Fn(&pb::Job, &AtomicBool) -> Result<(), Error> + Send + 'static,
    ) -> Result<(), Status> {
        let request = pb::ReserveRequest {
            queues: vec![queue.into()],
            wait: RESERVE_WAIT.try_into().ok(),
            worker: Some(pb::WorkerIdentity {
                name: self.name.clone(),
                ..Default::default()
            }),
            request_id: Uuid::new_v4().to_string(),
            ..Default::default()
        };
        let method = |mut node: Node, request| async move { node.reserve(request).await };
        let mut reserved = self.call(RESERVE_WAIT + ATTEMPT, request, method).await?;
        let Some(job) = reserved.jobs.pop() else {
            return Ok(());
        };
        let lease = job.lease.unwrap_or_default();
        let length = job
            .lease_duration
            .unwrap_or_default()
            .try_into()
            .unwrap_or_default();
        let lost = Arc::new(AtomicBool::new(false));
        let renewal = tokio::spawn(self.clone().renew(lease, length, lost.clone()));
        let (id, flag) = (job.id, lost.clone());
        let failure = run(id, limit, stuck, move || handler(&job, &flag)).await;
        // A handler that saw the flag may have returned early.
        let settled = match (lost.swap(true, Relaxed), failure) {
            (true, None) => Ok(()),
            (_, failure) => self.settle(lease, failure).await,
        };
        renewal.abort();
        settled
    }

    async fn settle(
        &self,
        lease: pb::Lease,
        failure: Option<pb::FailureReport>,
    ) -> Result<(), Status> {
        let Some(failure) = failure else {
            let request = pb::DeleteRequest {
                leases: vec![lease],
                ..Default::default()
            };
            let method = |mut node: Node, request| async move { node.delete(request).await };
            return self.call(ATTEMPT, request, method).await.map(drop);
        };
        let request = pb::ReleaseRequest {
            leases: vec![lease],
            mode: pb::ReleaseMode::Fail.into(),
            failure: Some(pb::FailureReport {
                worker: self.name.clone(),
                ..failure
            }),
            request_id: Uuid::new_v4().to_string(),
            ..Default::default()
        };
        let method = |mut node: Node, request| async move { node.release(request).await };
        self.call(ATTEMPT, request, method).await.map(drop)
    }

    async fn renew(self: Arc<Self>, lease: pb::Lease, length: Duration, lost: Arc<AtomicBool>) {
        let mut renewed = Instant::now();
        while renewed.elapsed() < length {
            sleep(length / 3).await;
            let request = pb::TouchRequest {
                leases: vec![lease],
                lease: None,
                ..Default::default()
            };
            let method = |mut node: Node, request| async move { node.touch(request).await };
            match self.call(ATTEMPT.min(length / 3), request, method).await {
                Ok(response) if response.results[0].error.is_some() => break,
                Ok(_) => renewed = Instant::now(),
                Err(error) => eprintln!("holdfast: {error}"),
            }
        }
        lost.store(true, Relaxed);
    }

    /// Repeats a request at one node after another. Its request id makes that safe.
    async fn call<In: Clone, Out, Answer: Future<Output = Result<Response<Out>, Status>>>(
        &self,
        limit: Duration,
        message: In,
        method: impl Fn(Node, Request<In>) -> Answer,
    ) -> Result<Out, Status> {
        let start = Instant::now();
        loop {
            let node = self.current.load(Relaxed);
            let mut request = Request::new(message.clone());
            *request.metadata_mut() = self.metadata.clone();
            let answer = timeout(limit, method(self.nodes[node].clone(), request)).await;
            let answer = answer.unwrap_or_else(|_| Err(Status::deadline_exceeded("no answer")));
            match answer.map_err(|error| classify(error, &self.endpoints[node])) {
                Err(error) if is_temporary(&error) && start.elapsed() < RETRY_FOR => {}
                answer => return answer.map(Response::into_inner),
            }
            let next = (node + 1) % self.nodes.len();
            let _ = self.current.compare_exchange(node, next, Relaxed, Relaxed);
            sleep(RETRY_PAUSE).await;
        }
    }
}

/// Returns `None` if the handler succeeds in time. Abandons a handler that times out.
async fn run(
    job_id: u64,
    limit: Duration,
    stuck: &Arc<AtomicUsize>,
    handler: impl FnOnce() -> Result<(), Error> + Send + 'static,
) -> Option<pb::FailureReport> {
    let (sender, mut outcome) = tokio::sync::oneshot::channel();
    let runtime = tokio::runtime::Handle::current();
    // Not spawn_blocking: the runtime would wait for an abandoned handler when the program ends.
    let thread = std::thread::Builder::new().spawn(move || {
        let _context = runtime.enter();
        let failure = catch_unwind(AssertUnwindSafe(|| handler().err().map(describe)));
        let _ = sender.send(failure.unwrap_or_else(|panic| {
            let text = panic.downcast_ref::<String>().map(String::as_str);
            let text = text.or(panic.downcast_ref::<&str>().copied());
            Some(report("panic", text.unwrap_or("the handler panicked")))
        }));
    });
    if let Err(error) = thread {
        return Some(describe(error.into()));
    }
    if let Ok(sent) = timeout(limit, &mut outcome).await {
        return sent.unwrap_or_else(|_| Some(report("panic", "the handler did not return")));
    }
    eprintln!("holdfast: job {job_id} timed out after {limit:?}");
    stuck.fetch_add(1, Relaxed);
    let stuck = stuck.clone();
    tokio::spawn(async move {
        let _ = outcome.await;
        stuck.fetch_sub(1, Relaxed);
    });
    Some(report(
        "Timeout",
        &format!("the job ran longer than {limit:?}"),
    ))
}

fn describe(error: Error) -> pb::FailureReport {
    let mut message = error.to_string();
    for cause in std::iter::successors(error.source(), |cause| cause.source()).take(CAUSES_MAX) {
        message += &format!("\ncaused by {cause}");
    }
    report("", &message)
}

fn report(kind: &str, message: &str) -> pb::FailureReport {
    pb::FailureReport {
        r#type: kind.into(),
        message: message.chars().take(REPORT_CHARS_MAX).collect(),
        ..Default::default()
    }
}

/// gRPC turns a proxy's 401, 403 and 404 into rejections. Unlike Holdfast's, they have no details.
/// They are temporary, and their outcome is unknown.
fn classify(error: Status, endpoint: &str) -> Status {
    use Code::*;
    let (code, text) = (error.code(), error.message());
    match code {
        Unauthenticated | PermissionDenied | Unimplemented if error.details().is_empty() => {
            let cause = format!("{code:?}: {text:?}");
            Status::unknown(format!(
                "{endpoint} responded, but not as Holdfast ({cause:.120})"
            ))
        }
        _ => error,
    }
}

fn is_temporary(error: &Status) -> bool {
    use Code::*;
    matches!(
        error.code(),
        Unavailable
            | Unknown
            | Cancelled
            | DeadlineExceeded
            | ResourceExhausted
            | Internal
            | DataLoss
    )
}
