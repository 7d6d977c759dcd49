// Splits the body of a request into events, and turns those into messages.
#pragma once

#include <forward_list>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.hpp"
#include "common/text/pieces.hpp"
#include "programs/anel/send/decompressor.hpp"

namespace anel::command {

/// What a request's idempotency key is made of. If it is neither, the request has no key.
struct KeySource {
    std::string headers{};  ///< what the headers contribute
    bool has_body = false;
    std::optional<std::string> missing_header{};  ///< a header that `?key=` names, but the request lacks
};

struct BodyFormat {
    enum class Split {
        message,  ///< the body is one event, byte for byte
        lines,    ///< each line of the text is an event, even if empty; the last line ending is optional
        array,    ///< each element of a JSON array is an event, with whitespace removed
    };
    Split split = Split::message;
    std::string key{};  ///< if set, the body is an object, and this member contains the array
    std::optional<Compression> compression{};
    std::string headers{};              ///< an optional JSON object to store with each event
    std::string first_lines = headers;  ///< like `headers`, but with only the first line of each
    KeySource key_source{};
    bool may_be_empty = false;  ///< whether an empty body is an event that consists of `headers` alone
};

/// A request body. Its messages are returned in batches, so that memory use does not grow with the message count.
///
/// With an idempotency key, each batch is stored as one part. Where the batches end depends only on the request, never
/// on a setting, so a retry through any gateway skips exactly the parts that are stored. Both they and the
/// fingerprint go by the raw event, which still has its CR and byte order mark, and by the first line of each header.
/// That is how every release has computed them.
class Body {
public:
    /// How many events could not be stored as one well-formed message each.
    struct Irregular {
        std::uint64_t oversized = 0;     ///< split into pieces by take()
        std::uint64_t invalid_utf8 = 0;  ///< lines and elements with invalid UTF-8, which are stored unchanged
    };
    struct Batch {
        std::vector<std::string_view> messages;  ///< views into the Body or `wrapped`
        std::forward_list<std::string> wrapped;  ///< events with their headers, and pieces with their marks
    };

    /// Fails with `malformed`, `too_large` or `unsupported`, and a one-line message for the sender.
    /// @param bytes_max  the size limit after decompression
    /// @param sender  the name that the idempotency key belongs to
    static Result<Body> parse(std::string body, BodyFormat format, std::size_t bytes_max, std::string_view sender = {});

    /// Returns the next batch. Lines and elements longer than `message_bytes` are split. Fails with `too_large` if the
    /// body is a single message that exceeds the limit.
    Result<Batch> take(std::size_t message_bytes);
    [[nodiscard]] bool is_taken() const { return taken_ == text_.size() && !long_.has_more(); }
    /// Reports how many messages the ledger has for the last batch. An earlier attempt may have stored it under another
    /// size limit, so this shows whether a long event was stored whole, or its other pieces must follow.
    void stored_as(std::uint64_t messages);

    /// Both are empty if the request has no idempotency key.
    [[nodiscard]] const std::string& key() const { return key_; }
    [[nodiscard]] const std::string& fingerprint() const { return fingerprint_; }
    [[nodiscard]] std::size_t bytes() const { return text_.size() + format_.headers.size(); }
    [[nodiscard]] const Irregular& irregular() const { return irregular_; }

private:
    /// How many bytes at each end of a raw event are not stored.
    struct Trim {
        std::size_t front = 0;
        std::size_t back = 0;
    };
    /// An event that is longer than a batch.
    struct LongEvent {
        std::string text{};
        std::size_t taken = 0;  ///< the bytes that the batches so far cover, if it is stored in pieces
        bool is_whole = false;
        Trim trim{};
        [[nodiscard]] bool has_more() const { return !is_whole && taken < text.size(); }
    };
    void set_key(std::string_view body, const BodyFormat& format, std::string_view sender);
    /// Checks and converts the text of a body that is split.
    Result<void> set_text(std::string body, const BodyFormat& format, std::size_t bytes_max);
    /// Adds as much of the event, starting at byte `from`, as belongs in one batch. Returns where that ends.
    std::size_t add_pieces(Batch& batch, std::string_view event, Trim trim, std::size_t from,
                           std::size_t message_bytes);

    BodyFormat format_;
    std::string key_;
    std::string fingerprint_;
    std::string link_seed_;  ///< determines the links between pieces, which must be the same in each retry
    std::string text_;       ///< decompressed; an array is rewritten as one line per element
    std::size_t taken_ = 0;  ///< the number of bytes consumed from `text_`
    LongEvent long_;
    Irregular irregular_;
};

}  // namespace anel::command
