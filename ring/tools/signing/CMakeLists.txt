# Signed heads and proofs: `anel sign`, `anel prove`, and `anel verify` with a public key. Nodes do not use this
# library.
add_library(ring_signing STATIC
    audited_heads.cpp consistency.cpp excerpt_audit.cpp head.cpp heads_audit.cpp heads_folder.cpp note.cpp proof.cpp
    signer.cpp stray_text.cpp tree.cpp)
target_link_libraries(ring_signing PUBLIC ring_reading PRIVATE OpenSSL::Crypto)
