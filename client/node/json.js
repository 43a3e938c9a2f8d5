// SPDX-License-Identifier: Apache-2.0
//
// JSON values for putJson and updateJson. A call that would lose part of a value is refused.
'use strict';

const { isDeepStrictEqual } = require('util');
const { QuorateError } = require('./wire');

// A replacer for JSON.stringify, which would write null or {} for these values.
function refuseLoss(name, value) {
    let lost = typeof value === 'number' && !Number.isFinite(value) && String(value);
    if (value === null && this[name] instanceof Date) {
        lost = 'an invalid Date';
    } else if (value && typeof value === 'object' && !Array.isArray(value)) {
        const type = Object.prototype.toString.call(value).slice(8, -1);
        const isOpaque = !/^(Object|Number|String|Boolean)$/.test(type) &&
            (/^(Map|Set|Error)$/.test(type) || Object.keys(value).length === 0);
        lost = isOpaque && value.size !== 0 && value.length !== 0 && `of type ${type}`;
    }
    if (lost)
        throw new TypeError(`${name ? `member ${name}` : 'it'} is ${lost}, which JSON would ` +
            'lose; await or convert it');
    return value;
}

function toJson(value) {
    let text;
    try {
        text = JSON.stringify(value, refuseLoss);
    } catch (error) {
        throw new QuorateError('INVALID', `the value cannot be encoded as JSON: ${error.message}`);
    }
    if (text === undefined)
        throw new QuorateError('INVALID', `the value cannot be encoded as JSON: ${typeof value}`);
    return text;
}

function fromJson(bytes) {
    try {
        return bytes === undefined ? undefined : JSON.parse(bytes);
    } catch (error) {
        throw new QuorateError('INVALID', `the stored value is not JSON: ${error.message}`);
    }
}

const digitsOf = (token) => token.replace(/[eE].*|\D/g, '').replace(/^0+|0+$/g, '');

// Whether a number has digits that a Number does not hold, as opposed to being a printed Number.
function isRounded(token) {
    const digits = digitsOf(token);
    return digits.length > 15 && digits !== digitsOf(String(Number(token))) &&
        digits !== digitsOf(Number(token).toPrecision(Math.min(digits.length, 100)));
}

const isUnsafe = (token) => Math.abs(token) > Number.MAX_SAFE_INTEGER;

// Replaces the numbers of a JSON text that `selects` accepts. `replace` gets each one's digits, and
// a string that identifies its place in the document.
function mapNumbers(text, selects, replace) {
    const path = []; // indexes and quoted keys; '' until an object's next key is known
    let stringStart = -1;
    return text.replace(/\\.|["[\]{},]|-?\d[\d.eE+-]*/g, (token, at) => {
        const last = path.length - 1;
        if (token === '"' && stringStart >= 0 && path[last] === '')
            path[last] = text.slice(stringStart, at + 1);
        if (token === '"')
            stringStart = stringStart < 0 ? at : -1;
        else if (stringStart >= 0)
            return token;
        else if (token === '[' || token === '{')
            path.push(token === '[' ? 0 : '');
        else if (token === ']' || token === '}')
            path.pop();
        else if (token === ',')
            path[last] = typeof path[last] === 'number' ? path[last] + 1 : '';
        return /^-?\d/.test(token) && selects(token) ? replace(token, String(path)) : token;
    });
}

// Gives the integers that JSON.parse has rounded the digits that they have in the stored value.
// An equal Number in another place is a move or a copy, unless the stored integer has kept its
// place and JSON gives the Number's exact value, as for 2 ** 53 or 1e18.
function restoreNumbers(text, stored) {
    const originals = new Map();
    const fractions = new Map();
    const refuse = (what, token) => {
        throw new QuorateError('INVALID', `updateJson: ${what} would be written as ${token}, so ` +
            'nothing was written; store such numbers as strings, or use update()');
    };
    if (!/[\d.]{16}/.test(stored))
        return text;
    mapNumbers(String(stored), (token) => !isUnsafe(token) && isRounded(token),
        (token) => fractions.set(Number(token), token));
    mapNumbers(text, (token) => fractions.has(Number(token)),
        (token) => refuse(fractions.get(Number(token)), token));
    mapNumbers(String(stored), isUnsafe, (token, place) => {
        const old = originals.get(Number(token)) ||
            { digits: new Set(), places: new Set(), kept: 0 };
        old.digits.add(token);
        old.places.add(place);
        originals.set(Number(token), old);
    });
    mapNumbers(text, isUnsafe, (token, place) => {
        const old = originals.get(Number(token));
        if (old && old.places.has(place))
            old.kept += 1;
    });
    return mapNumbers(text, isUnsafe, (token, place) => {
        const old = originals.get(Number(token));
        const [original, other] = old ? old.digits : [token];
        const isNew = original !== token && !old.places.has(place) && old.kept >= old.places.size &&
            (token.includes('e') || BigInt(token) === BigInt(Number(token)));
        if (!other && !isNew)
            return original;
        return refuse(other ? `both ${original} and ${other}` : `a copy of ${original}`, token);
    });
}

// Adds the objects and arrays inside a value to `parts`.
function addParts(value, parts) {
    const all = new Set([value]);
    for (const part of all) {
        for (const member of Object(part) === part ? Object.values(part) : []) {
            if (Object(member) === member)
                all.add(member);
        }
        parts.add(part);
    }
    return parts;
}

// Applies the function of updateJson to a stored value. If the function changes its argument, it
// must not return what push, pop, splice or an assignment gives: a scalar, or a part of the value.
async function changeJson(change, bytes) {
    const decoded = fromJson(bytes);
    const parts = addParts(decoded, new Set());
    function splice(...list) { // splice(start) is a way to keep the rest of an array
        const removed = Array.prototype.splice.apply(this, list);
        if (list.length > 1)
            parts.add(removed);
        return removed;
    }
    for (const array of [...parts].filter(Array.isArray))
        Object.defineProperty(array, 'splice', { value: splice, configurable: true });
    const changed = await change(decoded);
    const isPart = changed !== decoded &&
        (Object(changed) !== changed || addParts(decoded, parts).has(changed));
    if (isPart && !isDeepStrictEqual(decoded, fromJson(bytes)))
        throw new QuorateError('INVALID', 'updateJson: the function changed its argument but ' +
            'did not return it, so nothing was written; return the whole new value');
    return changed === undefined ? undefined : restoreNumbers(toJson(changed), bytes);
}

module.exports = { changeJson, fromJson, toJson };
