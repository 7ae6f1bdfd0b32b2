// Reads the sizes and TTLs for rows of the list. A watch reports neither, and no event tells that a TTL has changed.

import { database } from './database.js';
import { jsonOf } from './keytext.js';
import { pipeline } from './redis.js';

const FRESH = 10_000; // milliseconds after which a row is read again

/** Sets size and expiresAt of the rows whose figures are missing or old. Deleting a row's dueAt makes them old. */
export async function measure(rows) {
  const now = performance.now();
  const due = rows.filter(row => !(row.dueAt > now));
  if (due.length === 0) return;
  for (const row of due) row.dueAt = now + FRESH;
  const strings = due.filter(row => !row.type);
  const commands = [...due.map(row => ['PTTL', jsonOf(row.id)]), ...strings.map(row => ['STRLEN', jsonOf(row.id)])];
  const replies = await pipeline(database(), commands).catch(() => []);
  replies.forEach((reply, at) => {
    const row = due[at] ?? strings[at - due.length];
    if (reply.error?.startsWith('NOPERM')) row.dueAt = Infinity; // each refusal is logged
    if (reply.error) return;
    if (at >= due.length) row.size = Number(reply);
    else row.expiresAt = reply < 0 ? Infinity : now + Number(reply);
  });
}
