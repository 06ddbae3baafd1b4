//! Verifies a request's signature, and only then parses its body.

use serde::Deserialize;

use crate::{Delivery, Secret, TOLERANCE_S};

/// The CloudEvent type of a connectivity test.
const TEST: &str = "fasti_test";

/// Verifies and parses the requests of one subscription.
#[derive(Clone, Debug)]
pub struct Receiver {
    secrets: Vec<Secret>,
}

/// The content of a verified request.
#[derive(Clone, Debug, PartialEq)]
pub enum Message {
    /// The state of an event.
    State(Box<Delivery>),
    /// A connectivity test from `fasti subscription test`. Respond with any 2xx status.
    Test,
}

/// Why a request was refused. Send the error message as the response body, which Fasti shows to its operator.
#[derive(Debug, thiserror::Error)]
pub enum Refused {
    /// A required header is missing.
    #[error(
        "the header {0} is missing: only signed deliveries are accepted; make sure that any proxy forwards this header"
    )]
    Missing(&'static str),
    /// A header has an invalid value.
    #[error("invalid header {name}: found {found:?}, expected {expected}")]
    Header {
        /// The header's name.
        name: &'static str,
        /// The header's value, truncated to 80 characters.
        found: String,
        /// A description of the valid values.
        expected: &'static str,
    },
    /// The timestamp differs from the receiver's clock by more than [`TOLERANCE_S`].
    #[error(
        "the delivery's timestamp is {seconds} s from the receiver's clock, and the tolerance is {TOLERANCE_S} s: correct the \
         clocks of both machines"
    )]
    Time {
        /// The absolute difference, in seconds.
        seconds: u64,
    },
    /// No signature matches any of the receiver's secrets.
    #[error(
        "no valid signature: give the receiver this subscription's secret (`whsec_…`), and verify the unmodified body"
    )]
    Signature,
    /// The signature is valid, but the body cannot be parsed as a delivery.
    #[error("the body is not a supported delivery: {0}; upgrade the receiver")]
    Body(#[from] serde_json::Error),
}

impl Refused {
    /// The HTTP status for the response: 400, 401 or 422.
    ///
    /// Fasti retries after each of them until the cause is fixed.
    pub fn status(&self) -> u16 {
        match self {
            Self::Missing(_) | Self::Header { .. } | Self::Time { .. } => 400,
            Self::Signature => 401,
            Self::Body(_) => 422,
        }
    }
}

/// Only a body's type, which is parsed first, because a test message lacks a delivery's other fields.
#[derive(Deserialize)]
struct Kind<'a> {
    #[serde(rename = "type", borrow)]
    kind: std::borrow::Cow<'a, str>,
}

impl Receiver {
    /// Creates a receiver with the subscription's secret. During a rotation, pass both secrets, in any order.
    pub fn new(secrets: impl IntoIterator<Item = Secret>) -> Self {
        Self { secrets: secrets.into_iter().collect() }
    }

    /// Verifies a request and parses its body.
    ///
    /// `header` looks up a header by its lowercase name, `body` is the unmodified request body, and `now` is the Unix
    /// time in seconds.
    ///
    /// The HTTP server must limit the body's size. When you choose the limit, consider that a stored event can have 3
    /// MB, and that a delivery contains a policy's custom fields three times.
    ///
    /// # Errors
    /// As for [`Receiver::verify`], and [`Refused::Body`] if the body cannot be parsed.
    pub fn read<'h>(
        &self,
        header: impl Fn(&str) -> Option<&'h str>,
        body: &[u8],
        now: i64,
    ) -> Result<Message, Refused> {
        self.verify(header, body, now)?;
        if serde_json::from_slice::<Kind<'_>>(body)?.kind == TEST {
            return Ok(Message::Test);
        }
        Ok(Message::State(serde_json::from_slice(body)?))
    }

    /// Checks the signature and timestamp without parsing the body. Use it for the plain format.
    ///
    /// # Errors
    /// [`Refused`] if a header is missing or invalid, no signature matches, or the timestamp is out of tolerance.
    pub fn verify<'h>(
        &self,
        header: impl Fn(&str) -> Option<&'h str>,
        body: &[u8],
        now: i64,
    ) -> Result<(), Refused> {
        let value = |name: &'static str| header(name).ok_or(Refused::Missing(name));
        let id = value("webhook-id")?;
        let text = value("webhook-timestamp")?;
        let signatures = value("webhook-signature")?;
        let invalid = |name, found: &str, expected| Refused::Header {
            name,
            found: found.chars().take(80).collect(),
            expected,
        };

        // The signed text is `id.time.body`. If an ID could have dots, one signature would fit several ways to divide that text.
        if id.is_empty() || id.contains('.') {
            return Err(invalid("webhook-id", id, "an id without dots"));
        }
        let time: i64 = text
            .parse()
            .map_err(|_| invalid("webhook-timestamp", text, "a Unix time in seconds"))?;

        let is_signed = |secret: &Secret| secret.is_signed(id, time, body, signatures);
        if !self.secrets.iter().any(is_signed) {
            return Err(Refused::Signature);
        }

        // The time is checked last, so that only an authentic request gets an error about the clocks.
        let seconds = now.abs_diff(time);
        if seconds > TOLERANCE_S.unsigned_abs() {
            return Err(Refused::Time { seconds });
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    const NOW: i64 = 1_764_304_000;
    const BODY: &str = r#"{"id": "a-7", "source": "/fasti/n/o", "type": "event_update",
        "data": {"uid": "u", "version": 7, "state": "tentative", "event": {}}}"#;

    fn secret(byte: u8) -> Secret {
        Secret::new([byte; 32])
    }

    fn signed(by: &[u8], body: &str) -> BTreeMap<&'static str, String> {
        let sign = |byte: &u8| secret(*byte).sign("a-7", NOW, body.as_bytes());
        let signatures: Vec<String> = by.iter().map(sign).collect();
        BTreeMap::from([
            ("webhook-id", "a-7".to_owned()),
            ("webhook-timestamp", NOW.to_string()),
            ("webhook-signature", signatures.join(" ")),
        ])
    }

    fn read(
        knows: &[u8],
        headers: &BTreeMap<&'static str, String>,
        body: &str,
        now: i64,
    ) -> Result<Message, Refused> {
        let header = |name: &str| headers.get(name).map(String::as_str);
        Receiver::new(knows.iter().map(|it| secret(*it))).read(header, body.as_bytes(), now)
    }

    #[test]
    fn a_delivery_is_read() {
        let Ok(Message::State(delivery)) = read(&[1], &signed(&[1], BODY), BODY, NOW) else {
            panic!()
        };
        assert_eq!((delivery.data.uid.as_str(), delivery.data.version), ("u", 7));
    }

    #[test]
    fn while_a_secret_is_rotated_each_side_may_be_the_first() {
        for (sender, receiver) in
            [(&[1][..], &[1, 2][..]), (&[2, 1], &[1]), (&[2, 1], &[2, 3]), (&[2], &[1, 2])]
        {
            assert!(
                read(receiver, &signed(sender, BODY), BODY, NOW).is_ok(),
                "{sender:?} {receiver:?}"
            );
        }
        for (sender, receiver) in [(&[2][..], &[1][..]), (&[], &[1]), (&[1], &[])] {
            let refused = read(receiver, &signed(sender, BODY), BODY, NOW).unwrap_err();
            assert!(matches!(refused, Refused::Signature), "{sender:?} {receiver:?}");
            assert_eq!(refused.status(), 401);
        }
    }

    #[test]
    fn whatever_is_signed_can_not_be_changed() {
        let good = signed(&[1], BODY);
        let refused = read(&[1], &good, &BODY.replace('7', "8"), NOW);
        assert!(matches!(refused, Err(Refused::Signature)));
        for (name, value) in [
            ("webhook-id", "a-8"),
            ("webhook-timestamp", "1764304001"),
            ("webhook-signature", "v1,"),
            ("webhook-signature", "v1,====, v1 x"),
        ] {
            let mut headers = good.clone();
            headers.insert(name, value.to_owned());
            assert!(matches!(read(&[1], &headers, BODY, NOW), Err(Refused::Signature)), "{value}");
        }
    }

    #[test]
    fn what_is_old_or_of_the_future_is_refused() {
        let headers = signed(&[1], BODY);
        for now in [NOW - TOLERANCE_S, NOW + TOLERANCE_S] {
            assert!(read(&[1], &headers, BODY, now).is_ok());
        }
        for now in [NOW - TOLERANCE_S - 1, NOW + TOLERANCE_S + 1, i64::MIN, i64::MAX] {
            assert!(matches!(read(&[1], &headers, BODY, now), Err(Refused::Time { .. })), "{now}");
        }
    }

    #[test]
    fn headers_that_are_missing_or_wrong_are_named() {
        for name in ["webhook-id", "webhook-timestamp", "webhook-signature"] {
            let mut headers = signed(&[1], BODY);
            headers.remove(name);
            let refused = read(&[1], &headers, BODY, NOW).unwrap_err();
            assert!(refused.to_string().contains(name) && refused.status() == 400, "{refused}");
        }
        for (name, value) in
            [("webhook-timestamp", "today"), ("webhook-id", ""), ("webhook-id", "a.1")]
        {
            let mut headers = signed(&[1], BODY);
            headers.insert(name, value.to_owned());
            let refused = read(&[1], &headers, BODY, NOW).unwrap_err();
            assert!(
                matches!(&refused, Refused::Header { name: it, .. } if *it == name),
                "{refused}"
            );
        }
    }

    /// What a publisher writes is in the body, and he may try to have a part of it taken for a whole message.
    #[test]
    fn a_part_of_a_body_can_not_be_taken_for_a_message() {
        let body = format!(r#"{{"type": ".{NOW}.{BODY}"#);
        let mut headers = signed(&[1], &body);
        headers.insert("webhook-id", format!(r#"a-7.{NOW}.{{"type": ""#));
        let refused = read(&[1], &headers, BODY, NOW).unwrap_err();
        assert!(matches!(refused, Refused::Header { name: "webhook-id", .. }), "{refused}");
    }

    #[test]
    fn what_is_no_delivery_is_said_to_be_none() {
        for body in [
            "",
            "{",
            "[]",
            "{}",
            r#"{"type": "event_update"}"#,
            &BODY.replace(r#""version": 7"#, r#""version": "7""#),
            &BODY.replace(r#""uid": "u", "#, ""),
            &format!("{BODY}{BODY}"),
        ] {
            let refused = read(&[1], &signed(&[1], body), body, NOW).unwrap_err();
            assert!(matches!(refused, Refused::Body(_)) && refused.status() == 422, "{body}");
        }
    }

    #[test]
    fn a_test_is_told_apart() {
        let body = r#"{"id": "a-7", "type": "fasti_test", "data": {"message": "A test"}}"#;
        assert_eq!(read(&[1], &signed(&[1], body), body, NOW).unwrap(), Message::Test);
    }
}
