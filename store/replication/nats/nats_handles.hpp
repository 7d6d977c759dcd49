// RAII wrappers for libnats objects.
#pragma once

#include <nats/nats.h>

#include <memory>
#include <string_view>

namespace anel {

template <auto destroy>
struct NatsDelete {
    template <class Object>
    void operator()(Object* object) const {
        destroy(object);
    }
};
using NatsOptions = std::unique_ptr<natsOptions, NatsDelete<natsOptions_Destroy>>;
using NatsHandle = std::unique_ptr<natsConnection, NatsDelete<natsConnection_Destroy>>;
using NatsSubscription = std::unique_ptr<natsSubscription, NatsDelete<natsSubscription_Destroy>>;
using NatsMessage = std::unique_ptr<natsMsg, NatsDelete<natsMsg_Destroy>>;

inline std::string_view text_of(natsMsg* message) {
    return {natsMsg_GetData(message), static_cast<std::size_t>(natsMsg_GetDataLength(message))};
}

}  // namespace anel
