// A double-ended queue that is cheap to copy.
#pragma once

#include <cstddef>
#include <deque>
#include <initializer_list>
#include <memory>
#include <span>
#include <utility>
#include <vector>

namespace anel {

/// Full blocks of items never change, so copies share them, and each copy may belong to another thread.
template <class Item>
class SharedQueue {
public:
    SharedQueue() = default;
    SharedQueue(std::initializer_list<Item> items) : SharedQueue(std::span{items}) {}
    explicit SharedQueue(std::span<const Item> items) {
        for (const auto& item : items) push_back(item);
    }

    [[nodiscard]] std::size_t size() const { return first_.size() + full_.size() * block_items + last_.size(); }
    /// The reference is valid until the queue changes.
    [[nodiscard]] const Item& operator[](std::size_t index) const {
        if (index < first_.size()) return first_[first_.size() - 1 - index];
        const auto at = index - first_.size();
        return (at / block_items < full_.size() ? *full_[at / block_items] : last_)[at % block_items];
    }
    [[nodiscard]] std::vector<Item> to_vector() const {
        std::vector<Item> items;
        items.reserve(size());
        for (std::size_t index = 0; index < size(); ++index) items.push_back((*this)[index]);
        return items;
    }
    friend bool operator==(const SharedQueue& one, const SharedQueue& other) {
        return one.to_vector() == other.to_vector();
    }

    void push_back(const Item& item) {
        last_.push_back(item);
        if (last_.size() == block_items) full_.push_back(std::make_shared<const Block>(std::exchange(last_, {})));
    }
    void push_front(const Item& item) { first_.push_back(item); }
    void pop_front() {
        if (first_.empty()) {
            const Block& next = full_.empty() ? last_ : *full_.front();
            first_ = Block(next.rbegin(), next.rend());
            if (full_.empty()) last_.clear();
            else full_.pop_front();
        }
        first_.pop_back();
    }

private:
    using Block = std::vector<Item>;
    static constexpr std::size_t block_items = 1024;

    Block first_;  ///< in reverse order
    std::deque<std::shared_ptr<const Block>> full_;
    Block last_;
};

}  // namespace anel
