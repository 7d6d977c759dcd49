//! Pushes each line of standard input to a ring, exactly once and in order. Exits with status 0 if all are durable.
//! Usage: cargo run -- 127.0.0.1:5001,127.0.0.1:5002 CLIENT_ID <lines
//! If the ring uses keys, set ANEL_KEY to the key file.
use serde::{de::IgnoredAny, Deserialize, Serialize};
use std::io::{stdin, BufRead, Read};
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use std::{env, error::Error, fs, fs::File, process::exit, thread::sleep};

const FINAL: [&str; 5] = ["too_large", "malformed", "conflict", "session_retired", "wrong_name"]; // retrying will not help
const SILENT: &str = "no answer; if it is running, check ANEL_KEY";

/// A reply field. This program only needs the session epoch from the map in a `welcome`.
#[derive(Debug, Deserialize)]
#[serde(untagged)]
enum Field {
    Number(u64),
    Text(String),
    Facts { session_epoch: u64 },
    Other(IgnoredAny),
}
use Field::*;

fn next_batch() -> Vec<(u64, String)> {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).expect("a time after 1970");
    // Take only the buffered lines, without waiting for more input.
    let here = stdin().lock().fill_buf().expect("input").iter().filter(|byte| **byte == b'\n').count();
    let lines = stdin().lock().split(b'\n').take(here.clamp(1, 100)).map(|line| String::from_utf8(line.expect("input")));
    lines.map(|line| (now.as_micros() as u64, line.expect("a line of UTF-8"))).collect()
}

fn refused(why: &str) -> ! {
    eprintln!("refused: {why}");
    exit(1)
}

fn expand_ports(address: &str) -> Vec<String> {
    let (host, ports) = address.rsplit_once(':').unwrap_or_default();
    let (first, last) = ports.split_once("..").unwrap_or((ports, ports));
    match (first.parse::<u16>(), last.parse()) {
        (Ok(first), Ok(last)) if first <= last => (first..=last).map(|port| format!("{host}:{port}")).collect(),
        _ => refused(&format!("invalid address '{address}': expected HOST:PORT or HOST:FIRST..LAST")),
    }
}

fn key<'a>(file: &'a str, name: &str) -> &'a [u8] {
    &file.split_once(&format!("{name} = \"")).expect("ANEL_KEY is not a client's key file").1.as_bytes()[..40]
}

fn ask(socket: &zmq::Socket, request: impl Serialize) -> Result<(), Box<dyn Error>> {
    Ok(socket.send(rmp_serde::to_vec(&request)?, 0).or(Err(SILENT))?)
}

/// Returns the fields of the next matching reply. Fails on a timeout or a temporary error.
fn answer(socket: &zmq::Socket, wanted: &str) -> Result<Vec<Field>, Box<dyn Error>> {
    loop {
        let answer: Vec<Field> = rmp_serde::from_slice(&socket.recv_bytes(0).or(Err(SILENT))?)?;
        match &answer[1..] {
            [Text(kind), ..] if kind == wanted => return Ok(answer),
            [Text(kind), _, _, Text(code), text, ..] if kind == "reject" && FINAL.contains(&code.as_str()) => {
                refused(&format!("{code} {text:?}"))
            }
            [Text(kind), _, Text(text), ..] if kind == "reject" => refused(text), // from a feed port
            [Text(kind), ..] if kind == "reject" || kind == "busy" => return Err(format!("{answer:?}").into()),
            _ => {}
        }
    }
}

fn main() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<String> = env::args().collect();
    let nodes: Vec<String> = arguments[1].split(',').flat_map(expand_ports).collect();
    let id = &arguments[2];
    let key_file = env::var("ANEL_KEY").ok().filter(|path| !path.is_empty()).map(fs::read_to_string).transpose()?;
    let mut random = [0; 8];
    File::open("/dev/urandom")?.read_exact(&mut random)?;
    let instance = u64::from_ne_bytes(random);
    let mut session_epoch = 0; // from the first node's welcome
    let mut sent = 0; // the highest client sequence sent to any node
    let mut acked = 0; // the highest durable client sequence
    let mut batch = next_batch();
    let context = zmq::Context::new();

    for node in nodes.iter().cycle() {
        let mut serve = || -> Result<(), Box<dyn Error>> {
            let socket = context.socket(zmq::DEALER)?;
            socket.set_linger(0)?;
            socket.set_rcvtimeo(2000)?;
            socket.set_sndtimeo(2000)?;
            if let Some(file) = &key_file {
                socket.set_curve_serverkey(key(file, "server"))?;
                socket.set_curve_publickey(key(file, "public-key"))?;
                socket.set_curve_secretkey(key(file, "secret-key"))?;
            }
            socket.connect(&format!("tcp://{node}"))?;
            ask(&socket, (1, "hello", id, instance, sent, session_epoch))?;
            match answer(&socket, "welcome")?[3..] {
                [Number(last), _, Facts { session_epoch: told }, ..] if sent == 0 => (acked, session_epoch) = (last, told),
                [Number(last), ..] if last < acked => refused("a restore has lost acknowledged lines"),
                _ => {}
            }
            while !batch.is_empty() {
                sent = acked + batch.len() as u64;
                ask(&socket, (1, "push", id, instance, acked + 1, &batch))?;
                while !matches!(answer(&socket, "ack")?[3], Number(last) if last >= sent) {}
                acked = sent;
                batch = next_batch();
            }
            ask(&socket, (1, "bye", id, instance))?;
            let _ = answer(&socket, "bye"); // all messages are already durable
            exit(0)
        };
        eprintln!("{node}: {}", serve().unwrap_err()); // resend the batch to the next node; the ring deduplicates it
        sleep(Duration::from_millis(100));
    }
    Ok(())
}
