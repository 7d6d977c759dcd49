// Runs the traces in tests/traces/readers on the C++ library.
#include <format>

#include "client/src/session/asker.hpp"
#include "common/text/concat.hpp"
#include "tests/client/session_fixture.hpp"
#include "tests/client/traces.hpp"

namespace anel::client::traces {
namespace {

class ReaderPlayer {
public:
    explicit ReaderPlayer(const Step& head)
        : asker_{dialer_of(head), [](LinkNumber, Instant since, Duration timeout) { return since + timeout; }} {
        tick();
    }

    std::string play(std::string_view inputs) {
        log_.clear();
        for (const auto& input : split(inputs, ',')) perform(Step{input});
        return join(log_, "; ");
    }

private:
    static Dialer dialer_of(const Step& head) {
        std::size_t nodes = 3;
        head.set("nodes", nodes);
        return {SessionFixture::options(nodes).nodes, 0, Timing{}, 7};
    }

    void perform(const Step& step) {
        const auto& verb = step.words.at(0);
        LinkNumber link = links_.empty() ? 0 : *links_.rbegin();
        step.set("link", link);
        is_silent_ = verb == "silence";
        if (verb == "accept") asker_.take_event(link, Accepted{}, now_);
        else if (verb == "drop") asker_.take_event(link, Disconnected{"gone"}, now_);
        else if (verb == "answer")
            respond(link, Bounds{.ledger = {5}, .oldest = {1}, .end = {}, .first = {1}, .last = {}});
        else if (verb == "reject") respond(link, ReadError{read_fault_named(step.words.at(1)).value(), "why"});
        else if (verb == "links?") log_.push_back(std::format("links {}", join(links_, " ")));
        else pass(milliseconds{step.number(1)});
        record();
        tick();
    }
    void pass(Duration time) {
        for (const auto end = now_ + time; now_ < end;) now_ = std::min(tick(), end);
    }
    void respond(LinkNumber link, const FeedAnswer& answer) {
        if (asker_.take_frame(link, encode(answer), now_)) log_.emplace_back("got");
    }
    Instant tick() {
        const auto due = asker_.tick(request_, now_);
        record();
        return due;
    }
    void record() {
        if (const auto error = asker_.take_error()) log_.push_back(std::format("error {}", name_of(error->fault)));
        for (const auto& action : asker_.take_actions()) {
            if (const auto* open = std::get_if<OpenLink>(&action)) {
                links_.insert(open->link);
                if (!is_silent_) log_.push_back("open " + split(open->node, ':')[0]);
                asker_.take_event(open->link, LookedUp{}, now_);
            } else if (const auto* send = std::get_if<SendFrame>(&action)) {
                if (decode_feed_request(send->frame.bytes()).value() == request_)
                    log_.push_back(std::format("ask {}", send->link));
            } else {
                links_.erase(std::get<CloseLink>(action).link);
            }
        }
    }

    const FeedRequest request_ = Search{.since = 1};
    Asker asker_;
    Instant now_{std::chrono::seconds{1000}};
    std::set<LinkNumber> links_;
    bool is_silent_ = false;
    Texts log_;
};

}  // namespace

BOOST_AUTO_TEST_CASE(the_reader_behaves_as_the_shared_trace_files_specify) {
    BOOST_TEST(check_traces<ReaderPlayer>("readers") > 5U);
}

}  // namespace anel::client::traces
