// Redis clients that use hiredis: a threaded writer with one connection per thread, and a reader.
#include <unistd.h>

#include <format>
#include <memory>
#include <span>
#include <stdexcept>

#include "tests/bench/load/processes.hpp"

#ifdef ANEL_HAS_HIREDIS
#include <hiredis/hiredis.h>

namespace anel::bench {
namespace {

auto connect_to_redis(const Load& load, std::size_t client) {
    std::unique_ptr<redisContext, void (*)(redisContext*)> redis{
        redisConnect(load.host(client).c_str(), load.port(client)), redisFree};
    if (!redis || redis->err != 0) throw std::runtime_error{"cannot connect to Redis"};
    return redis;
}

}  // namespace

void run_hiredis(const Load& load) {
    run_client_threads(load, [&](std::size_t number, Meter& meter) {
        const auto redis = connect_to_redis(load, number);
        const auto producer = std::format("{}-{}", ::getpid(), number);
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
}

void run_hiredis_reader(const Load& load) {
    const auto begun = Clock::now();
    const auto redis = connect_to_redis(load, 0);
    std::string after = "0";
    for (std::size_t read = 0; read < load.batch;) {
        const std::unique_ptr<redisReply, void (*)(void*)> reply{
            static_cast<redisReply*>(redisCommand(redis.get(), "XRANGE log (%s + COUNT 1000", after.c_str())),
            freeReplyObject};
        if (!reply || reply->type != REDIS_REPLY_ARRAY || reply->elements == 0)
            throw std::runtime_error{"Redis has too few messages"};
        after = std::span{reply->element, reply->elements}.back()->element[0]->str;
        read += reply->elements;
    }
    report_count(load.batch, std::chrono::duration<double>{Clock::now() - begun}.count());
}

}  // namespace anel::bench
#else
namespace anel::bench {

void run_hiredis(const Load&) {
    throw std::runtime_error{"built without hiredis: install libhiredis-dev and run `cmake --preset release`"};
}
void run_hiredis_reader(const Load& load) { run_hiredis(load); }

}  // namespace anel::bench
#endif
