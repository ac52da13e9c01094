// A search for items, and its address. A search is {statement, index, values, condition, upper, descending}: a SELECT if
// it has a statement, and otherwise one by key, with a value for each attribute of the key. Empty text means none.
import { addressOf } from './address.js';

export const searchIn = (parameters) => ({
  statement: parameters.get('select') ?? '',
  index: parameters.get('index') ?? '',
  values: parameters.getAll('key'),
  condition: parameters.get('condition') ?? '=',
  upper: parameters.get('upper') ?? '',
  descending: parameters.get('order') === 'descending',
});

/** The values of the key of the item that is open in front of the search; empty: none is. */
export const itemIn = (parameters) => parameters.getAll('item');

export function searchAddress(table, { statement, index, values, condition, upper, descending }, item = []) {
  const path = `tables/${table.TableName}/items`;
  if (statement) return addressOf(path, { select: statement, item });
  return addressOf(path, {
    index,
    key: values.slice(0, values.findLastIndex(Boolean) + 1),
    condition: condition === '=' ? '' : condition,
    upper,
    order: descending ? 'descending' : '',
    item,
  });
}
