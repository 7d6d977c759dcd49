// Reads a client's key file, by the same rules as the C++ library (docs/reference/protocol.md, section 1.3).
import { closeSync, openSync, readSync } from "node:fs";
import { parse } from "node:path";

const FILE_BYTES_MAX = 1024 * 1024;
const FIELD = /^([^=\s][^=]*)=[ \t]*(?:"(.*)"|'(.*)'|(?![ \t"'])(.*))$/s;

/** @typedef {{ curveServerKey: string, curvePublicKey: string, curveSecretKey: string }} Curve */

/** @param {string} file */
function readText(file) {
  const descriptor = openSync(file, "r");
  const buffer = Buffer.allocUnsafe(FILE_BYTES_MAX + 1);
  let size = 0;
  try {
    for (let count; (count = readSync(descriptor, buffer, size, buffer.length - size, null)); ) size += count;
  } finally {
    closeSync(descriptor);
  }
  if (size > FILE_BYTES_MAX) throw new TypeError(`${file} is larger than ${FILE_BYTES_MAX} bytes`);
  const bytes = buffer.subarray(0, size);
  const mark = bytes.toString("hex", 0, 2);
  return new TextDecoder({ fffe: "utf-16le", feff: "utf-16be" }[mark] ?? "utf-8").decode(bytes);
}

/** @param {string} file */
function readFields(file) {
  /** @type {Map<string, string>} */
  const fields = new Map();
  let section = "";
  for (const [index, line] of readText(file).split(/\r\n?|\n/).entries()) {
    const content = line.trim();
    if (!content || content.startsWith("#")) continue;
    const isSection = !/^[ \t]/.test(line);
    const [, name = "", ...values] = content.match(FIELD) ?? [];
    const field = `${section}.${name.trim()}`;
    const isValid = isSection ? /^(metadata|curve)$/.test(content) : /^(metadata\..+|curve\.(public|secret)-key)$/.test(field);
    if (!isValid || (!isSection && fields.has(field)))
      throw new TypeError(`${file} is not a client's key file: line ${index + 1} is neither a section nor a new NAME = "VALUE"`);
    if (isSection) section = content;
    else fields.set(field, values.find(Boolean) ?? "");
  }
  return fields;
}

/**
 * @param {string | undefined} file
 * @returns {{ curve?: Curve, ids?: string[] }}
 */
export function readKey(file) {
  if (!file) return {};
  const fields = readFields(file);
  const keys = ["metadata.server", "curve.public-key", "curve.secret-key"].map((name) => fields.get(name) ?? "");
  if (!keys.every((key) => /^[\da-zA-Z.:+=^!/*?&<>()[\]{}@%$#-]{40}$/.test(key)))
    throw new TypeError(`${file} is not a client's key file: use the file that anel key new created`);
  const [curveServerKey, curvePublicKey, curveSecretKey] = keys;
  const ids = fields.get("metadata.ids") ?? `${parse(String(file)).name}/*`;
  return { curve: { curveServerKey, curvePublicKey, curveSecretKey }, ids: ids.split(",").map((id) => id.trim()) };
}
