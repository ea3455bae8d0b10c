//! The calls of the clients of protocol 0.12, where they differ from older.rs, and the steps that only they have.

use crate::{Place, Result, create, id, messages, number, numbers, reader, send};
use futures_util::StreamExt;
use iggy::prelude::*;
use serde_json::{Value, json};
use std::ops::Range;
use std::time::{Duration, Instant};
use tokio::time::{sleep, timeout};

/// The time that a poll gets to reach the server and to begin its wait. No call tells when that has happened.
const PAUSE: Duration = Duration::from_millis(300);
/// A wait that no step should sit out.
const LONG_WAIT: Duration = Duration::from_secs(20);

pub async fn play(place: &Place, step: &str) -> Result<Value> {
    match step {
        "member" => member(place).await,
        "wait" => wait_for_messages(place).await,
        "drop" => drop_a_poll(place).await,
        "consume" => consume_all_partitions(place).await,
        "positions" => use_old_positions(place).await,
        "external" => store_for_external_group(place).await,
        "update" => update_and_reset(place).await,
        "options" => ask_for_options(place).await,
        "changes" => follow_changes(place).await,
        "repeat" => repeat_a_batch(place).await,
        "write-once" => write_once(place).await,
        "read-once" => crate::read(place, "once").await,
        _ => Err(format!("unknown step {step}").into()),
    }
}

pub async fn create_stream(client: &IggyClient, name: &str) -> Result<()> {
    client.create_stream(name, &Default::default()).await?;
    Ok(())
}

pub async fn create_topic(client: &IggyClient, stream: &str, name: &str, partitions: u32) -> Result<()> {
    let options = TopicCreateOptions { partitions_count: Some(partitions), ..Default::default() };
    client.create_topic(&id(stream), name, &options).await?;
    Ok(())
}

pub async fn create_user(client: &IggyClient, name: &str, permissions: Option<Permissions>) -> Result<()> {
    client.create_user(name, "secret", UserStatus::Active, permissions, &Default::default()).await?;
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
    let options = PollOptions { count, commit: if commit { CommitPolicy::OnRead } else { CommitPolicy::Manual }, ..Default::default() };
    Ok(client.poll_messages(&id(name), &id(name), partition, &reader(), &strategy, options).await?.messages)
}

async fn poll_first_partition(
    client: &IggyClient,
    name: &str,
    strategy: PollingStrategy,
    options: PollOptions,
) -> std::result::Result<PolledMessages, IggyError> {
    client.poll_messages(&id(name), &id(name), 0, &reader(), &strategy, options).await
}

async fn send_to_first_partition(client: &IggyClient, name: &str, numbers: Range<u32>) -> Result<()> {
    send(client, name, Partitioning::partition_id(0), numbers).await
}

async fn stored_offset(client: &IggyClient, consumer: &Consumer, name: &str, partition: u32) -> Result<Option<u64>> {
    Ok(client.get_consumer_offset(consumer, &id(name), &id(name), Some(partition)).await?.map(|o| o.stored_offset))
}

/// Returns the server's code for a call, which is 0 for success. Over HTTP, most codes are only in the body of the error.
fn code<T>(result: std::result::Result<T, IggyError>) -> Value {
    match result {
        Ok(_) => json!(0),
        Err(IggyError::HttpResponseError(_, body)) => serde_json::from_str::<Value>(&body).map_or(json!(body), |e| e["id"].clone()),
        Err(e) => json!(e.as_code()),
    }
}

/// Reads as a member of a group, for ever.
async fn member(place: &Place) -> Result<Value> {
    let client = place.connect(0).await?;
    let commit = CommitPolicy::Auto(AutoCommit { every: Some(CommitEvery::Batch), ..Default::default() });
    let options = PollOptions { count: 10, commit, ..PollOptions::wait(IggyDuration::ONE_SECOND) };
    let builder = client.consumer_group("members", "shared", "shared")?.create_consumer_group_if_not_exists();
    let mut consumer = builder.polling_strategy(PollingStrategy::next()).poll_options(options).build();
    consumer.init().await?;
    while let Some(received) = consumer.next().await {
        println!("{}", json!({ "read": [number(&received?.message)] }));
    }
    Err("the consumer has ended".into())
}

/// Polls an empty partition, and then waits for three messages that the same client sends in two batches.
async fn wait_for_messages(place: &Place) -> Result<Value> {
    let client = place.connect(0).await?;
    create(&client, "awaited", 1).await?;
    let began = Instant::now();
    let empty = poll_first_partition(&client, "awaited", PollingStrategy::offset(0), PollOptions::wait(PAUSE.into())).await?;
    let waited = began.elapsed() >= PAUSE / 2;
    let options = PollOptions { min_count: 3, ..PollOptions::wait(LONG_WAIT.into()) };
    let (polled, sent) = tokio::join!(poll_first_partition(&client, "awaited", PollingStrategy::offset(0), options), async {
        for batch in [0..1, 1..3] {
            sleep(PAUSE).await;
            send_to_first_partition(&client, "awaited", batch).await?;
        }
        Result::Ok(())
    });
    sent?;
    let early = began.elapsed() < LONG_WAIT;
    Ok(json!({ "empty": empty.count, "waited": waited, "numbers": numbers(&polled?.messages), "early": early }))
}

/// Gives up a waiting poll with auto commit. The message that arrives afterwards must stay unread.
async fn drop_a_poll(place: &Place) -> Result<Value> {
    let (client, other) = (place.connect(0).await?, place.connect(0).await?);
    create(&client, "dropped", 1).await?;
    let options = PollOptions { commit: CommitPolicy::OnRead, ..PollOptions::wait(LONG_WAIT.into()) };
    let dropped = timeout(PAUSE, poll_first_partition(&client, "dropped", PollingStrategy::next(), options)).await.is_err();
    sleep(PAUSE).await;
    send_to_first_partition(&other, "dropped", 0..1).await?;
    sleep(PAUSE).await;
    let stored = stored_offset(&other, &reader(), "dropped", 0).await?;
    let read = poll(&client, "dropped", 0, PollingStrategy::first(), 10, false).await?;
    Ok(json!({ "dropped": dropped, "stored": stored, "numbers": numbers(&read) }))
}

/// Has a consumer wait for eight partitions, which then get ten messages each. It commits only those of the last one.
async fn consume_all_partitions(place: &Place) -> Result<Value> {
    let client = place.connect(0).await?;
    create(&client, "consumed", 8).await?;
    let builder = client.consumer("all", "consumed", "consumed")?.partitions(0..8).polling_strategy(PollingStrategy::next());
    let mut consumer = builder.poll_options(PollOptions { count: 7, ..PollOptions::wait(LONG_WAIT.into()) }).build();
    consumer.init().await?;
    let began = Instant::now();
    let mut read = vec![Vec::new(); 8];
    let consuming = async {
        for _ in 0..80 {
            let received = consumer.next().await.ok_or("the consumer has ended")??;
            read[received.partition_id as usize].push(number(&received.message));
            if received.partition_id == 7 {
                consumer.commit(received.checkpoint()).await?;
            }
        }
        Result::Ok(())
    };
    tokio::try_join!(consuming, async {
        sleep(PAUSE).await;
        for partition in 0..8 {
            send(&client, "consumed", Partitioning::partition_id(partition), partition * 10..(partition + 1) * 10).await?;
        }
        Ok(())
    })?;
    let early = began.elapsed() < LONG_WAIT;
    consumer.shutdown().await?;
    let all = Consumer::new(id("all"));
    let stored = [stored_offset(&client, &all, "consumed", 0).await?, stored_offset(&client, &all, "consumed", 7).await?];
    Ok(json!({ "numbers": read.concat(), "early": early, "stored": stored }))
}

/// Polls and commits at a position, before and after another client has deleted the topic and created it again.
async fn use_old_positions(place: &Place) -> Result<Value> {
    let (client, other) = (place.connect(0).await?, place.connect(0).await?);
    let topic = id("replaced");
    create(&client, "replaced", 1).await?;
    send_to_first_partition(&client, "replaced", 0..10).await?;
    let five = PollOptions { count: 5, ..Default::default() };
    let polled = poll_first_partition(&client, "replaced", PollingStrategy::first(), five).await?;
    let checkpoint = polled.checkpoint().ok_or("no checkpoint")?;
    let codes = async || {
        let poll = code(poll_first_partition(&client, "replaced", polled.continuation(), five).await);
        [poll, code(client.store_consumer_position(&reader(), &topic, &topic, &checkpoint).await)]
    };
    let before = codes().await;
    other.delete_topic(&topic, &topic).await?;
    create_topic(&other, "replaced", "replaced", 1).await?;
    send_to_first_partition(&other, "replaced", 10..20).await?;
    let after = codes().await;
    send_to_first_partition(&client, "replaced", 20..21).await?;
    let read = poll(&client, "replaced", 0, PollingStrategy::next(), 100, false).await?;
    Ok(json!({ "before": before, "after": after, "numbers": numbers(&read) }))
}

async fn store_for_external_group(place: &Place) -> Result<Value> {
    let client = place.connect(0).await?;
    create(&client, "external", 1).await?;
    let (topic, group) = (id("external"), Consumer::external_group(id("outside")));
    client.store_consumer_offset(&group, &topic, &topic, Some(0), 1_000_000).await?;
    let stored = stored_offset(&client, &group, "external", 0).await?;
    let namesake = stored_offset(&client, &Consumer::new(id("outside")), "external", 0).await?;
    client.delete_consumer_offset(&group, &topic, &topic, Some(0)).await?;
    Ok(json!({ "stored": stored, "consumer": namesake, "deleted": stored_offset(&client, &group, "external", 0).await?.is_none() }))
}

async fn update_and_reset(place: &Place) -> Result<Value> {
    let client = place.connect(0).await?;
    create(&client, "old", 1).await?;
    create_user(&client, "old", None).await?;
    let (old, new, name) = (id("old"), id("new"), || Some("new".to_string()));
    let limits = async || {
        let options = client.get_topic(&new, &new).await?.ok_or("no topic")?.resolved_options();
        Result::Ok([u64::from(options.message_expiry), u64::from(options.max_topic_size)].map(|n| (n != u64::MAX).then_some(n)))
    };
    let (message_expiry, max_topic_size) = (Some(IggyExpiry::from(60_000_000)), Some(MaxTopicSize::from(2 << 30)));
    client.update_topic(&old, &old, &TopicUpdateOptions { message_expiry, max_topic_size, ..Default::default() }).await?;
    client.update_topic(&old, &old, &TopicUpdateOptions { name: name(), ..Default::default() }).await?;
    client.update_stream(&old, &StreamUpdateOptions { name: name(), ..Default::default() }).await?;
    client.update_user(&old, &UserUpdateOptions { username: name(), status: Some(UserStatus::Inactive), ..Default::default() }).await?;
    let set = limits().await?;
    client.update_topic(&new, &new, &TopicUpdateOptions { reset: [OptionKey::MessageExpiry].into(), ..Default::default() }).await?;
    let status = client.get_user(&new).await?.ok_or("no user")?.status.to_string();
    let described = client.describe_options(OptionsScope::Topic).await?;
    let resettable = described.iter().any(|o| o.key == "message_expiry" && o.resettable);
    Ok(json!({ "set": set, "reset": limits().await?, "status": status, "resettable": resettable }))
}

/// Asks for a fixed number of partitions, for more replicas than there are nodes, and for a stream with its own key.
async fn ask_for_options(place: &Place) -> Result<Value> {
    let client = place.connect(0).await?;
    create_stream(&client, "fixed").await?;
    let (topic, partition_resize_policy) = (id("fixed"), Some(PartitionResizePolicy::Fixed));
    let options = TopicCreateOptions { partitions_count: Some(2), partition_resize_policy, ..Default::default() };
    client.create_topic(&topic, "fixed", &options).await?;
    let resized = [code(client.create_partitions(&topic, &topic, 1).await), code(client.delete_partitions(&topic, &topic, 1).await)];
    let replicate = async |factor: usize| {
        let options = TopicCreateOptions { replication_factor: Some(factor as u32), ..Default::default() };
        code(client.create_topic(&topic, &format!("factor-{factor}"), &options).await)
    };
    let factors = [replicate(place.addresses.len()).await, replicate(place.addresses.len() + 1).await];
    let holders = client.get_topic(&topic, &topic).await?.ok_or("no topic")?.partitions[0].members.len();
    let options = StreamCreateOptions { encryption_key: Some(StreamEncryptionKey::generate()?), ..Default::default() };
    let key = code(client.create_stream("secret", &options).await);
    Ok(json!({
        "resized": resized, "factors": factors, "on all nodes": holders == place.addresses.len(),
        "key": key, "stream with key": client.get_stream(&id("secret")).await?.is_some(),
    }))
}

async fn follow_changes(place: &Place) -> Result<Value> {
    let client = place.connect(0).await?;
    let query = |start| MetadataChangesQuery { start, groups: vec![MetadataChangeGroup::Streams], ..Default::default() };
    let mut cursor = client.get_metadata_changes(&query(MetadataChangeStart::Latest)).await?.next.ok_or("no cursor")?;
    create_stream(&client, "followed").await?;
    client.delete_stream(&id("followed")).await?;
    let mut changes = Vec::new();
    while changes.len() < 2 {
        let page = client.get_metadata_changes(&query(MetadataChangeStart::After(cursor))).await?;
        cursor = page.next.unwrap_or(cursor);
        changes.extend(page.records.into_iter().map(|record| match record.change {
            MetadataChange::StreamCreated(stream) => format!("created {}", stream.name),
            MetadataChange::StreamDeleted(stream) => format!("deleted {}", stream.name),
            other => format!("{other:?}"),
        }));
    }
    Ok(json!({ "changes": changes }))
}

/// Sends the same first batch of a producer in every run, and then one that leaves a gap.
async fn repeat_a_batch(place: &Place) -> Result<Value> {
    let client = place.connect(0).await?;
    let topic = id("repeated");
    if client.get_stream(&topic).await?.is_none() {
        create(&client, "repeated", 1).await?;
    }
    let producer = |sequence| BatchProducer::new(7, 0, sequence).ok_or("no producer");
    let sent = client.send_producer_messages(&topic, &topic, 0, producer(0)?, &mut messages(0..10)?).await?;
    let gap = code(client.send_producer_messages(&topic, &topic, 0, producer(20)?, &mut messages(20..30)?).await);
    let read = poll(&client, "repeated", 0, PollingStrategy::first(), 100, false).await?;
    Ok(json!({ "offset": sent.confirmations.first().map(|c| c.base_offset), "gap": gap, "numbers": numbers(&read) }))
}

/// Sends for ever with an idempotent producer, which has to repeat by itself.
async fn write_once(place: &Place) -> Result<Value> {
    let client = place.connect(0).await?;
    create(&client, "once", 1).await?;
    let producer = client.producer("once", "once")?.idempotent().build();
    producer.init().await?;
    let mut acked = 0;
    loop {
        producer.send(messages(acked..acked + 10)?).await?;
        acked += 10;
        println!("{}", json!({ "acked": acked }));
    }
}
