//! The calls of the clients before protocol 0.12, where they differ from newer.rs.

use crate::{Place, Result, id, numbers, reader};
use iggy::prelude::*;
use serde_json::{Value, json};

pub async fn play(place: &Place, step: &str) -> Result<Value> {
    match step {
        "member" => member(place).await,
        _ => Err(format!("unknown step {step}").into()),
    }
}

pub async fn create_stream(client: &IggyClient, name: &str) -> Result<()> {
    client.create_stream(name).await?;
    Ok(())
}

#[cfg(feature = "0.10.0")]
pub async fn create_topic(client: &IggyClient, stream: &str, name: &str, partitions: u32) -> Result<()> {
    let (expiry, size) = (IggyExpiry::ServerDefault, MaxTopicSize::ServerDefault);
    client.create_topic(&id(stream), name, partitions, CompressionAlgorithm::None, None, expiry, size).await?;
    Ok(())
}

#[cfg(feature = "0.11.0")]
pub async fn create_topic(client: &IggyClient, stream: &str, name: &str, partitions: u32) -> Result<()> {
    let options = TopicCreateOptions { partitions_count: Some(partitions), ..Default::default() };
    client.create_topic(&id(stream), name, &options).await?;
    Ok(())
}

pub async fn create_user(client: &IggyClient, name: &str, permissions: Option<Permissions>) -> Result<()> {
    client.create_user(name, "secret", UserStatus::Active, permissions).await?;
    Ok(())
}

pub async fn poll(
    client: &IggyClient,
    name: &str,
    partition: u32,
    strategy: PollingStrategy,
    count: u32,
    commit: bool,
) -> Result<Vec<IggyMessage>> {
    let polled = client.poll_messages(&id(name), &id(name), Some(partition), &reader(), &strategy, count, commit).await?;
    Ok(polled.messages)
}

/// Reads as a member of a group, for ever.
async fn member(place: &Place) -> Result<Value> {
    let client = place.connect(0).await?;
    let (topic, group) = (id("shared"), id("members"));
    if client.get_consumer_group(&topic, &topic, &group).await?.is_none() {
        client.create_consumer_group(&topic, &topic, "members").await?;
    }
    client.join_consumer_group(&topic, &topic, &group).await?;
    let consumer = Consumer::group(group);
    loop {
        let polled = client.poll_messages(&topic, &topic, None, &consumer, &PollingStrategy::next(), 10, true).await?;
        if !polled.messages.is_empty() {
            println!("{}", json!({ "read": numbers(&polled.messages) }));
        }
    }
}
