# Optional: signed heads and proofs, for the commands sign and prove, `verify --public-key` and `export --heads`.
target_sources(ring_extras PRIVATE
  audit_paths.cpp audited_heads.cpp consistency.cpp excerpt_audit.cpp head.cpp head_list.cpp heads_audit.cpp
  heads_folder.cpp note.cpp proof.cpp signer.cpp stray_text.cpp tree.cpp)
target_sources(anel PRIVATE
  commands/export_excerpt.cpp commands/export_report.cpp commands/prove.cpp commands/sign.cpp
  commands/verify_report.cpp commands/verify_signed.cpp)
