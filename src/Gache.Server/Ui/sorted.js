// Keeps keys and folders in the order that people expect: job:2 before job:10, and Ann beside ann.

const collator = new Intl.Collator('en', { numeric: true });

/** Compares two rows. The id decides between names that read alike, such as 7 and 07. */
const compare = (a, b) => collator.compare(a.name, b.name) || (a.id < b.id ? -1 : a.id > b.id ? 1 : 0);

/** Rows with an id and a name, in order. */
export class Sorted {
  rows = [];

  /** Merges new rows in. Each costs one binary search, so that a hundred thousand keys never hold up the page. */
  add(fresh) {
    if (fresh.length === 0) return;
    const merged = [];
    let at = 0;
    for (const row of fresh.sort(compare)) {
      for (const end = this.#placeOf(row); at < end; at++) merged.push(this.rows[at]);
      merged.push(row);
    }
    this.rows = merged.concat(this.rows.slice(at));
  }

  /** Removes a row that was added. */
  remove(row) {
    this.rows.splice(this.#placeOf(row), 1);
  }

  #placeOf(row) {
    let [low, high] = [0, this.rows.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (compare(this.rows[middle], row) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
