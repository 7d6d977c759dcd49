#include "store/replication/nats/known_servers.hpp"

#include <algorithm>
#include <future>
#include <optional>

#include "common/base/thread_name.hpp"
#include "store/replication/nats/nats.hpp"

namespace anel {
namespace {

struct ServerAnswer {
    std::string name;  ///< from the greeting, as `id` is; empty if there was none
    std::string id;
    std::optional<Result<ServerFacts>> facts;  ///< nullopt if the server is known, and has not restarted
};

ServerAnswer ask_server(NatsPages& pages, const Endpoint& at, const std::map<std::string, ServerFacts>& known) {
    name_this_thread("anel-nats-check");
    // Without any earlier answer, a silent server need not cost two timeouts.
    auto first = known.empty() ? std::async([&] { return pages.facts_of(at); }) : std::future<Result<ServerFacts>>{};
    const auto greeting = pages.greeting_of(at).value_or("");
    ServerAnswer answer{field_of_page(greeting, "server_name"), field_of_page(greeting, "server_id"), std::nullopt};
    const auto before = known.find(answer.name);
    if (before != known.end() && before->second.id == answer.id) return answer;
    answer.facts = first.valid() ? first.get() : pages.facts_of(at);
    // If only the client port is forwarded, the monitoring port belongs to the server's own one.
    if (const Endpoint own{at.host, port_in_greeting(greeting)};
        !*answer.facts && own.port != 0 && own.port != at.port) {
        if (auto facts = pages.facts_of(own); facts && facts->id == answer.id) answer.facts = std::move(facts);
    }
    return answer;
}

}  // namespace

void KnownServers::refresh(const std::vector<std::string>& listed, const std::set<std::string>& wanted) {
    asked_.clear();
    answered_.clear();
    silent_.clear();
    ask(listed);
    if (!wanted.empty() && std::ranges::includes(answered_, wanted)) return;
    std::vector<std::string> advertised;
    for (const auto& [name, facts] : by_name_) {
        if (has_answered(name)) advertised.insert(advertised.end(), facts.cluster.begin(), facts.cluster.end());
    }
    ask(advertised);
}

std::set<std::string> KnownServers::ids() const {
    std::set<std::string> ids;
    for (const auto& [name, facts] : by_name_) ids.insert(facts.id);
    return ids;
}

void KnownServers::ask(const std::vector<std::string>& servers) {
    const auto known = by_name_;
    std::vector<std::future<ServerAnswer>> answers;
    for (const auto& server : servers) {
        const auto at = endpoint_of(server);
        // If no thread can be started, the request runs on the calling thread.
        if (at && asked_.insert(to_text(*at)).second)
            answers.push_back(std::async(ask_server, std::ref(pages_), *at, std::cref(known)));
    }
    for (auto& future : answers) {
        const auto answer = future.get();
        if (!answer.name.empty()) answered_.insert(answer.name);
        if (!answer.facts) continue;
        if (const auto old = by_name_.find(answer.name); old != by_name_.end() && old->second.id != answer.id)
            by_name_.erase(old);
        if (const auto& facts = *answer.facts) {
            answered_.insert(facts->name);
            by_name_.insert_or_assign(facts->name, *facts);
        } else {
            silent_.push_back(facts.error().message());
        }
    }
}

}  // namespace anel
