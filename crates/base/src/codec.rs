//! Strict decoding of postcard, the protocol's wire format.

use serde::de::DeserializeOwned;

/// Decodes a value that fills all of `bytes`. Trailing bytes are an error.
pub fn exactly<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, postcard::Error> {
    match postcard::take_from_bytes(bytes)? {
        (value, []) => Ok(value),
        _ => Err(postcard::Error::DeserializeBadEncoding),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn trailing_bytes_are_malformed() {
        // 300 as a varint.
        assert_eq!(exactly::<u64>(&[0xac, 0x02]), Ok(300));
        assert!(exactly::<u64>(&[0xac, 0x02, 0]).is_err());
    }
}
