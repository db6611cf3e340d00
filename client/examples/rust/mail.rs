//! Adds a job, then works until SIGTERM: mail ENDPOINTS

use std::env;

use holdfast::{Client, Error};
use tokio::signal::unix::{SignalKind, signal};

#[tokio::main]
async fn main() -> Result<(), Error> {
    let endpoints = env::args().nth(1).ok_or("usage: mail ENDPOINTS")?;
    let hf = Client::new(&endpoints, env::var("HOLDFAST_TOKEN").ok())?;
    hf.enqueue("mail", "anna").await?;

    let mut sigterm = signal(SignalKind::terminate())?;
    let stop = async move { sigterm.recv().await };
    let worker = hf.work("mail", 8, stop, |job, _lost| {
        println!("to {}", std::str::from_utf8(&job.body)?);
        Ok(())
    });
    Ok(worker.await?)
}
