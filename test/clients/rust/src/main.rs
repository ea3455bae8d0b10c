//! The scenario for the Rust client: the package doc of test/clients has what is given and printed.

#[cfg_attr(feature = "protocol_0_12", path = "newer.rs")]
#[cfg_attr(not(feature = "protocol_0_12"), path = "older.rs")]
mod version;

use iggy::prelude::*;
use serde_json::{Value, json};
use std::collections::{BTreeMap, HashMap};
use std::env;
use std::error::Error;
use std::ops::Range;
use std::str::FromStr;
use std::time::Duration;
use version::{create_stream, create_topic, create_user, poll};

type Result<T> = std::result::Result<T, Box<dyn Error>>;

struct Place {
    addresses: Vec<String>,
    transport: String,
}

#[tokio::main]
async fn main() {
    let args: Vec<String> = env::args().collect();
    let place = Place { addresses: args[1].split(',').map(String::from).collect(), transport: args[2].clone() };
    for step in &args[3..] {
        let mut facts = play(&place, step).await.unwrap_or_else(|e| json!({ "error": e.to_string() }));
        facts["step"] = json!(step);
        println!("{facts}");
    }
}

async fn play(place: &Place, step: &str) -> Result<Value> {
    match step {
        "login" => login(place).await,
        "create" => create_both(place).await,
        "send" => send_and_read(place).await,
        "poll" => poll_each_way(place).await,
        "offsets" => store_offsets(place).await,
        "recreate" => recreate(place).await,
        "errors" => ask_for_missing(place).await,
        "manage" => manage(place).await,
        "kinds" => count_headers(place).await,
        "feed" => feed(place).await,
        "write" => write(place).await,
        "read" => read(place, "written").await,
        _ => version::play(place, step).await,
    }
}

impl Place {
    /// Connects to one of the nodes. Except over HTTP, the client signs in by itself, also when it connects again.
    async fn connect(&self, node: usize) -> Result<IggyClient> {
        let scheme = match self.transport.as_str() {
            "tls" => "tcp",
            "wss" => "ws",
            plain => plain,
        };
        let mut options = String::new();
        if scheme != self.transport {
            options = format!("?tls=true&tls_domain=localhost&tls_ca_file={}", env::var("CLIENT_CA")?);
        }
        let address = &self.addresses[node % self.addresses.len()];
        let client = IggyClient::from_connection_string(&format!("iggy+{scheme}://iggy:iggy@{address}{options}"))?;
        client.connect().await?;
        if scheme == "http" {
            client.login_user("iggy", "iggy").await?;
        }
        Ok(client)
    }
}

// A stream and its only topic have one name.

fn id(name: &str) -> Identifier {
    Identifier::named(name).expect("a good name")
}

async fn create(client: &IggyClient, name: &str, partitions: u32) -> Result<()> {
    create_stream(client, name).await?;
    create_topic(client, name, name, partitions).await
}

fn messages(numbers: Range<u32>) -> Result<Vec<IggyMessage>> {
    let mut messages = Vec::new();
    for n in numbers {
        let headers = BTreeMap::from([(HeaderKey::from_str("number")?, HeaderValue::from(n))]);
        messages.push(IggyMessage::builder().payload(n.to_string().into()).user_headers(headers).build()?);
    }
    Ok(messages)
}

async fn send(client: &IggyClient, name: &str, to: Partitioning, numbers: Range<u32>) -> Result<()> {
    client.send_messages(&id(name), &id(name), &to, &mut messages(numbers)?).await?;
    Ok(())
}

fn reader() -> Consumer {
    Consumer::new(Identifier::numeric(1).expect("a good number"))
}

fn number(message: &IggyMessage) -> u32 {
    String::from_utf8_lossy(&message.payload).parse().expect("a number")
}

fn numbers(messages: &[IggyMessage]) -> Vec<u32> {
    messages.iter().map(number).collect()
}

async fn login(place: &Place) -> Result<Value> {
    place.connect(0).await?.ping().await?;
    Ok(json!({}))
}

async fn create_both(place: &Place) -> Result<Value> {
    let client = place.connect(0).await?;
    create(&client, "created", 3).await?;
    let stream = client.get_stream(&id("created")).await?.ok_or("no stream")?;
    let topic = client.get_topic(&id("created"), &id("created")).await?.ok_or("no topic")?;
    Ok(json!({ "stream": stream.name, "topic": topic.name, "partitions": topic.partitions_count }))
}

async fn send_and_read(place: &Place) -> Result<Value> {
    let client = place.connect(0).await?;
    create(&client, "sent", 3).await?;
    for batch in 0..100 {
        let key = Partitioning::messages_key_str(&format!("key-{}", batch % 6))?;
        send(&client, "sent", key, batch * 100..(batch + 1) * 100).await?;
    }
    let (mut partitions, mut headers) = (Vec::new(), 0);
    for partition in 0..3 {
        let mut read = Vec::new();
        loop {
            let messages = poll(&client, "sent", partition, PollingStrategy::offset(read.len() as u64), 1000, false).await?;
            if messages.is_empty() {
                break;
            }
            for message in &messages {
                let header = message.get_user_header(&HeaderKey::from_str("number")?)?;
                headers += u32::from(header == Some(HeaderValue::from(number(message))));
            }
            read.extend(numbers(&messages));
        }
        partitions.push(read);
    }
    Ok(json!({ "partitions": partitions, "headers": headers }))
}

async fn poll_each_way(place: &Place) -> Result<Value> {
    let client = place.connect(0).await?;
    create(&client, "polled", 1).await?;
    for first in (0..100).step_by(10) {
        send(&client, "polled", Partitioning::partition_id(0), first..first + 10).await?;
    }
    let fiftieth = poll(&client, "polled", 0, PollingStrategy::offset(50), 1, false).await?[0].header.timestamp;
    let mut got = json!({});
    for (way, strategy, commit) in [
        ("offset", PollingStrategy::offset(40), false),
        ("time", PollingStrategy::timestamp(fiftieth.into()), false),
        ("first", PollingStrategy::first(), false),
        ("last", PollingStrategy::last(), false),
        ("next", PollingStrategy::next(), true),
        ("next again", PollingStrategy::next(), true),
    ] {
        got[way] = json!(numbers(&poll(&client, "polled", 0, strategy, 10, commit).await?));
    }
    Ok(got)
}

async fn store_offsets(place: &Place) -> Result<Value> {
    let client = place.connect(0).await?;
    create(&client, "stored", 1).await?;
    send(&client, "stored", Partitioning::partition_id(0), 0..100).await?;
    let (topic, reader) = (id("stored"), reader());
    client.store_consumer_offset(&reader, &topic, &topic, Some(0), 41).await?;
    let stored = client.get_consumer_offset(&reader, &topic, &topic, Some(0)).await?.ok_or("no offset")?;
    let next = poll(&client, "stored", 0, PollingStrategy::next(), 1, false).await?;
    client.delete_consumer_offset(&reader, &topic, &topic, Some(0)).await?;
    let deleted = client.get_consumer_offset(&reader, &topic, &topic, Some(0)).await?.is_none();
    Ok(json!({ "stored": stored.stored_offset, "next": number(&next[0]), "deleted": deleted }))
}

async fn recreate(place: &Place) -> Result<Value> {
    let client = place.connect(0).await?;
    let first = || Partitioning::partition_id(0);
    create(&client, "again", 1).await?;
    send(&client, "again", first(), 0..10).await?;
    client.delete_topic(&id("again"), &id("again")).await?;
    client.delete_stream(&id("again")).await?;
    let gone = client.get_stream(&id("again")).await?.is_none();
    create(&client, "again", 1).await?;
    send(&client, "again", first(), 7..8).await?;
    let messages = poll(&client, "again", 0, PollingStrategy::first(), 10, false).await?;
    let offsets: Vec<u64> = messages.iter().map(|m| m.header.offset).collect();
    Ok(json!({ "gone": gone, "offsets": offsets, "numbers": numbers(&messages) }))
}

async fn ask_for_missing(place: &Place) -> Result<Value> {
    let client = place.connect(0).await?;
    create(&client, "there", 1).await?;
    let (missing, there) = (id("missing"), id("there"));
    let (first, sixth) = (Partitioning::partition_id(0), Partitioning::partition_id(5));
    let mut answers = HashMap::new();
    let mut take = |question, answer: Result<String>| answers.insert(question, answer.unwrap_or_else(|e| e.to_string()));
    take("get stream", client.get_stream(&missing).await.map(|s| s.map_or("none".into(), |s| s.name)).map_err(Into::into));
    take("get topic", client.get_topic(&there, &missing).await.map(|t| t.map_or("none".into(), |t| t.name)).map_err(Into::into));
    take("create topic", create_topic(&client, "missing", "missing", 1).await.map(|_| "created".into()));
    take("send to stream", send(&client, "missing", first, 1..2).await.map(|_| "sent".into()));
    take("send to partition", send(&client, "there", sixth, 1..2).await.map(|_| "sent".into()));
    take("poll stream", poll(&client, "missing", 0, PollingStrategy::first(), 1, false).await.map(|m| format!("{m:?}")));
    take("poll partition", poll(&client, "there", 5, PollingStrategy::first(), 1, false).await.map(|m| format!("{m:?}")));
    take("delete stream", client.delete_stream(&missing).await.map(|_| "deleted".into()).map_err(Into::into));
    take("delete topic", client.delete_topic(&there, &missing).await.map(|_| "deleted".into()).map_err(Into::into));
    Ok(json!({ "answers": answers }))
}

async fn manage(place: &Place) -> Result<Value> {
    let client = place.connect(0).await?;
    let created = id("created");
    let token = client.create_personal_access_token("managed", IggyExpiry::NeverExpire).await?;
    client.login_with_personal_access_token(&token.token).await?;
    let root = client.get_user(&Identifier::numeric(0)?).await?.ok_or("no user")?;
    create_user(&client, "ada", root.permissions).await?;
    client.create_consumer_group(&created, &created, "managed").await?;
    #[cfg(not(feature = "protocol_0_12"))]
    client.flush_unsaved_buffer(&created, &created, 0, true).await?;
    client.get_cluster_metadata().await?;
    client.snapshot(SnapshotCompression::Deflated, vec![SystemSnapshotType::Test]).await?;
    for other in client.get_clients().await? {
        client.get_client(other.client_id).await?;
    }
    Ok(json!({
        "users": client.get_users().await?.len(), "root": root.username, "tokens": client.get_personal_access_tokens().await?.len(),
        "streams": client.get_streams().await?.len(), "topics": client.get_topics(&created).await?.len(),
        "groups": client.get_consumer_groups(&created, &created).await?.len(), "partitions": client.get_stats().await?.partitions_count,
    }))
}

async fn count_headers(place: &Place) -> Result<Value> {
    let client = place.connect(0).await?;
    client.send_messages(&id("kinds"), &id("kinds"), &Partitioning::balanced(), &mut [IggyMessage::from_str("1")?]).await?;
    let mut headers = Vec::new();
    for message in poll(&client, "kinds", 0, PollingStrategy::first(), 10, false).await? {
        headers.push(message.user_headers_map()?.map_or(0, |all| all.len()));
    }
    Ok(json!({ "headers": headers }))
}

/// Sends 100 messages to each of four partitions, with numbers that follow those in the topic.
async fn feed(place: &Place) -> Result<Value> {
    let client = place.connect(0).await?;
    if client.get_stream(&id("shared")).await?.is_none() {
        create(&client, "shared", 4).await?;
    }
    let topic = client.get_topic(&id("shared"), &id("shared")).await?.ok_or("no topic")?;
    let first = topic.messages_count as u32;
    for partition in 0..4 {
        let begin = first + 100 * partition;
        send(&client, "shared", Partitioning::partition_id(partition), begin..begin + 100).await?;
    }
    Ok(json!({ "sent": first + 400 }))
}

/// Sends for ever. What was not acknowledged is sent again, at another node if there is one.
async fn write(place: &Place) -> Result<Value> {
    let mut client = place.connect(0).await?;
    create(&client, "written", 1).await?;
    let (mut acked, mut node) = (0, 0);
    loop {
        match unless_stuck(place, send(&client, "written", Partitioning::partition_id(0), acked..acked + 10)).await {
            Ok(()) => {
                acked += 10;
                println!("{}", json!({ "acked": acked }));
            }
            Err(e) => client = reconnect(place, &mut node, e).await,
        }
    }
}

/// Reads everything that is written, for ever.
async fn read(place: &Place, name: &str) -> Result<Value> {
    let mut client = place.connect(0).await?;
    let (mut offset, mut node) = (0, 0);
    loop {
        match unless_stuck(place, poll(&client, name, 0, PollingStrategy::offset(offset), 100, false)).await {
            Ok(messages) => {
                if let Some(last) = messages.last() {
                    offset = last.header.offset + 1;
                    println!("{}", json!({ "read": numbers(&messages) }));
                }
            }
            Err(e) => client = reconnect(place, &mut node, e).await,
        }
    }
}

/// Gives up a call of release 0.10 over QUIC after 30 s. If a request and the heartbeat of that SDK fail together, the request
/// waits until the endpoint has no connection, while the heartbeat has already opened the next one.
async fn unless_stuck<T>(place: &Place, call: impl Future<Output = Result<T>>) -> Result<T> {
    if cfg!(feature = "0.10.0") && place.transport == "quic" {
        return tokio::time::timeout(Duration::from_secs(30), call).await?;
    }
    call.await
}

/// Reports an error, and connects to the next node that takes the connection.
async fn reconnect(place: &Place, node: &mut usize, mut error: Box<dyn Error>) -> IggyClient {
    loop {
        println!("{}", json!({ "failed": error.to_string() }));
        tokio::time::sleep(Duration::from_millis(100)).await;
        *node += 1;
        match place.connect(*node).await {
            Ok(client) => return client,
            Err(e) => error = e,
        }
    }
}
