// A threaded Redis client that uses hiredis, with one connection per thread.
#include <fmt/format.h>
#include <unistd.h>

#include <memory>
#include <stdexcept>

#include "tests/bench/load/processes.hpp"

#ifdef ANEL_HAS_HIREDIS
#include <hiredis/hiredis.h>
#endif

namespace anel::bench {

void run_hiredis([[maybe_unused]] const Load& load) {
#ifdef ANEL_HAS_HIREDIS
    run_client_threads(load, [&](std::size_t number, Meter& meter) {
        const std::unique_ptr<redisContext, void (*)(redisContext*)> redis{
            redisConnect(load.host(number).c_str(), load.port(number)), redisFree};
        if (!redis || redis->err != 0) throw std::runtime_error{"cannot connect to Redis"};
        const auto producer = fmt::format("{}-{}", ::getpid(), number);
        unsigned sent = 0;
        send_one_by_one(load, number, meter, [&](const std::string& payload) {
            auto* reply = static_cast<redisReply*>(
                load.idempotent
                    ? redisCommand(redis.get(), "XADD log IDMP %s %u * m %s", producer.c_str(), ++sent, payload.c_str())
                    : redisCommand(redis.get(), "XADD log * m %s", payload.c_str()));
            const bool is_stored = reply != nullptr && reply->type == REDIS_REPLY_STRING;
            freeReplyObject(reply);
            if (!is_stored) throw std::runtime_error{"Redis did not store a message"};
        });
    });
#else
    throw std::runtime_error{"built without hiredis: install libhiredis-dev and run `cmake --preset release`"};
#endif
}

}  // namespace anel::bench
