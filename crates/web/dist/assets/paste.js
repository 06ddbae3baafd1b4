import{Rr as e}from"./page.js";function t(e,t){return Array(t+1).join(e)}function n(e){return e.replace(/^\n*/,``)}function r(e){for(var t=e.length;t>0&&e[t-1]===`
`;)t--;return e.substring(0,t)}function i(e){return r(n(e))}var a=`ADDRESS.ARTICLE.ASIDE.AUDIO.BLOCKQUOTE.BODY.CANVAS.CENTER.DD.DIR.DIV.DL.DT.FIELDSET.FIGCAPTION.FIGURE.FOOTER.FORM.FRAMESET.H1.H2.H3.H4.H5.H6.HEADER.HGROUP.HR.HTML.ISINDEX.LI.MAIN.MENU.NAV.NOFRAMES.NOSCRIPT.OL.OUTPUT.P.PRE.SECTION.TABLE.TBODY.TD.TFOOT.TH.THEAD.TR.UL`.split(`.`);function o(e){return u(e,a)}var s=[`AREA`,`BASE`,`BR`,`COL`,`COMMAND`,`EMBED`,`HR`,`IMG`,`INPUT`,`KEYGEN`,`LINK`,`META`,`PARAM`,`SOURCE`,`TRACK`,`WBR`];function c(e){return u(e,s)}var l=[`A`,`TABLE`,`THEAD`,`TBODY`,`TFOOT`,`TH`,`TD`,`IFRAME`,`SCRIPT`,`AUDIO`,`VIDEO`];function u(e,t){return t.indexOf(e.nodeName)>=0}function d(e,t){return e.getElementsByTagName&&t.some(function(t){return e.getElementsByTagName(t).length})}var f=[[/\\/g,`\\\\`],[/\*/g,`\\*`],[/^-/g,`\\-`],[/^\+ /g,`\\+ `],[/^(=+)/g,`\\$1`],[/^(#{1,6}) /g,`\\$1 `],[/`/g,"\\`"],[/^~~~/g,`\\~~~`],[/\[/g,`\\[`],[/\]/g,`\\]`],[/^>/g,`\\>`],[/_/g,`\\_`],[/^(\d+)\. /g,`$1\\. `]];function p(e){return f.reduce(function(e,t){return e.replace(t[0],t[1])},e)}var m={};function h(e){return e?e.replace(/(\n+\s*)+/g,`
`):``}function g(e){var t=e.replace(/([<>()])/g,`\\$1`);return t.indexOf(` `)>=0?`<`+t+`>`:t}function _(e){return e.replace(/"/g,`\\"`)}function v(e){for(var t in this.options=e,this._keep=[],this._remove=[],this.blankRule={replacement:e.blankReplacement},this.keepReplacement=e.keepReplacement,this.defaultRule={replacement:e.defaultReplacement},this.array=[],e.rules)this.array.push(e.rules[t])}m.paragraph={filter:`p`,replacement:function(e){return`

`+e+`

`}},m.lineBreak={filter:`br`,replacement:function(e,t,n){return n.br+`
`}},m.heading={filter:[`h1`,`h2`,`h3`,`h4`,`h5`,`h6`],replacement:function(e,n,r){var i=Number(n.nodeName.charAt(1));if(r.headingStyle===`setext`&&i<3){var a=t(i===1?`=`:`-`,e.length);return`

`+e+`
`+a+`

`}return`

`+t(`#`,i)+` `+e+`

`}},m.blockquote={filter:`blockquote`,replacement:function(e){return e=i(e).replace(/^/gm,`> `),`

`+e+`

`}},m.list={filter:[`ul`,`ol`],replacement:function(e,t){var n=t.parentNode;return n.nodeName===`LI`&&n.lastElementChild===t?`
`+e:`

`+e+`

`}},m.listItem={filter:`li`,replacement:function(e,t,n){var r=n.bulletListMarker+`   `,a=t.parentNode;if(a.nodeName===`OL`){var o=a.getAttribute(`start`),s=Array.prototype.indexOf.call(a.children,t);r=(o?Number(o)+s:s+1)+`.  `}var c=/\n$/.test(e);return e=i(e)+(c?`
`:``),e=e.replace(/\n/gm,`
`+` `.repeat(r.length)),r+e+(t.nextSibling?`
`:``)}},m.indentedCodeBlock={filter:function(e,t){return t.codeBlockStyle===`indented`&&e.nodeName===`PRE`&&e.firstChild&&e.firstChild.nodeName===`CODE`},replacement:function(e,t,n){return`

    `+t.firstChild.textContent.replace(/\n/g,`
    `)+`

`}},m.fencedCodeBlock={filter:function(e,t){return t.codeBlockStyle===`fenced`&&e.nodeName===`PRE`&&e.firstChild&&e.firstChild.nodeName===`CODE`},replacement:function(e,n,r){for(var i=((n.firstChild.getAttribute(`class`)||``).match(/language-(\S+)/)||[null,``])[1],a=n.firstChild.textContent,o=r.fence.charAt(0),s=3,c=RegExp(`^`+o+`{3,}`,`gm`),l;l=c.exec(a);)l[0].length>=s&&(s=l[0].length+1);var u=t(o,s);return`

`+u+i+`
`+a.replace(/\n$/,``)+`
`+u+`

`}},m.horizontalRule={filter:`hr`,replacement:function(e,t,n){return`

`+n.hr+`

`}},m.inlineLink={filter:function(e,t){return t.linkStyle===`inlined`&&e.nodeName===`A`&&e.getAttribute(`href`)},replacement:function(e,t){var n=g(t.getAttribute(`href`)),r=_(h(t.getAttribute(`title`))),i=r?` "`+r+`"`:``;return`[`+e+`](`+n+i+`)`}},m.referenceLink={filter:function(e,t){return t.linkStyle===`referenced`&&e.nodeName===`A`&&e.getAttribute(`href`)},replacement:function(e,t,n){var r=g(t.getAttribute(`href`)),i=h(t.getAttribute(`title`));i&&=` "`+_(i)+`"`;var a,o;switch(n.linkReferenceStyle){case`collapsed`:a=`[`+e+`][]`,o=`[`+e+`]: `+r+i;break;case`shortcut`:a=`[`+e+`]`,o=`[`+e+`]: `+r+i;break;default:var s=this.references.length+1;a=`[`+e+`][`+s+`]`,o=`[`+s+`]: `+r+i}return this.references.push(o),a},references:[],append:function(e){var t=``;return this.references.length&&(t=`

`+this.references.join(`
`)+`

`,this.references=[]),t}},m.emphasis={filter:[`em`,`i`],replacement:function(e,t,n){return e.trim()?n.emDelimiter+e+n.emDelimiter:``}},m.strong={filter:[`strong`,`b`],replacement:function(e,t,n){return e.trim()?n.strongDelimiter+e+n.strongDelimiter:``}},m.code={filter:function(e){var t=e.previousSibling||e.nextSibling,n=e.parentNode.nodeName===`PRE`&&!t;return e.nodeName===`CODE`&&!n},replacement:function(e){if(!e)return``;e=e.replace(/\r?\n|\r/g,` `);for(var t=/^`|^ .*?[^ ].* $|`$/.test(e)?` `:``,n="`",r=e.match(/`+/gm)||[];r.indexOf(n)!==-1;)n+="`";return n+t+e+t+n}},m.image={filter:`img`,replacement:function(e,t){var n=p(h(t.getAttribute(`alt`))),r=g(t.getAttribute(`src`)||``),i=h(t.getAttribute(`title`)),a=i?` "`+_(i)+`"`:``;return r?`![`+n+`](`+r+a+`)`:``}},v.prototype={add:function(e,t){this.array.unshift(t)},keep:function(e){this._keep.unshift({filter:e,replacement:this.keepReplacement})},remove:function(e){this._remove.unshift({filter:e,replacement:function(){return``}})},forNode:function(e){if(e.isBlank)return this.blankRule;var t;return(t=y(this.array,e,this.options))||(t=y(this._keep,e,this.options))||(t=y(this._remove,e,this.options))?t:this.defaultRule},forEach:function(e){for(var t=0;t<this.array.length;t++)e(this.array[t],t)}};function y(e,t,n){for(var r=0;r<e.length;r++){var i=e[r];if(b(i,t,n))return i}}function b(e,t,n){var r=e.filter;if(typeof r==`string`){if(r===t.nodeName.toLowerCase())return!0}else if(Array.isArray(r)){if(r.indexOf(t.nodeName.toLowerCase())>-1)return!0}else if(typeof r==`function`){if(r.call(e,t,n))return!0}else throw TypeError("`filter` needs to be a string, array, or function")}function x(e){var t=e.nextSibling||e.parentNode;return e.parentNode.removeChild(e),t}function S(e,t,n){return e&&e.parentNode===t||n(t)?t.nextSibling||t.parentNode:t.firstChild||t.nextSibling||t.parentNode}var C=typeof window<`u`?window:{},w=function(){var e=C.DOMParser,t=!1;try{new e().parseFromString(``,`text/html`)&&(t=!0)}catch{}return t}()?C.DOMParser:function(){var e=function(){};return function(){var e=!1;try{document.implementation.createHTMLDocument(``).open()}catch{C.ActiveXObject&&(e=!0)}return e}()?e.prototype.parseFromString=function(e){var t=new window.ActiveXObject(`htmlfile`);return t.designMode=`on`,t.open(),t.write(e),t.close(),t}:e.prototype.parseFromString=function(e){var t=document.implementation.createHTMLDocument(``);return t.open(),t.write(e),t.close(),t},e}();function T(e,t){var n=typeof e==`string`?(E||=new w).parseFromString(`<x-turndown id="turndown-root">`+e+`</x-turndown>`,`text/html`).getElementById(`turndown-root`):e.cloneNode(!0);return function(e){var t=e.element,n=e.isBlock,r=e.isVoid,i=e.isPre||function(e){return e.nodeName===`PRE`};if(t.firstChild&&!i(t)){for(var a=null,o=!1,s=null,c=S(s,t,i);c!==t;){if(c.nodeType===3||c.nodeType===4){var l=c.data.replace(/[ \r\n\t]+/g,` `);if(a&&!/ $/.test(a.data)||o||l[0]!==` `||(l=l.substr(1)),!l){c=x(c);continue}c.data=l,a=c}else if(c.nodeType===1)n(c)||c.nodeName===`BR`?(a&&(a.data=a.data.replace(/ $/,``)),a=null,o=!1):r(c)||i(c)?(a=null,o=!0):a&&(o=!1);else{c=x(c);continue}var u=S(s,c,i);s=c,c=u}a&&(a.data=a.data.replace(/ $/,``),a.data||x(a))}}({element:n,isBlock:o,isVoid:c,isPre:t.preformattedCode?D:null}),n}var E;function D(e){return e.nodeName===`PRE`||e.nodeName===`CODE`}function O(e,t){return e.isBlock=o(e),e.isCode=e.nodeName===`CODE`||e.parentNode.isCode,e.isBlank=!c(e)&&!function(e){return u(e,l)}(e)&&/^\s*$/i.test(e.textContent)&&!function(e){return d(e,s)}(e)&&!function(e){return d(e,l)}(e),e.flankingWhitespace=function(e,t){if(e.isBlock||t.preformattedCode&&e.isCode)return{leading:``,trailing:``};var n=function(e){var t=e.match(/^(([ \t\r\n]*)(\s*))(?:(?=\S)[\s\S]*\S)?((\s*?)([ \t\r\n]*))$/);return{leading:t[1],leadingAscii:t[2],leadingNonAscii:t[3],trailing:t[4],trailingNonAscii:t[5],trailingAscii:t[6]}}(e.textContent);return n.leadingAscii&&k(`left`,e,t)&&(n.leading=n.leadingNonAscii),n.trailingAscii&&k(`right`,e,t)&&(n.trailing=n.trailingNonAscii),{leading:n.leading,trailing:n.trailing}}(e,t),e}function k(e,t,n){var r,i,a;return e===`left`?(r=t.previousSibling,i=/ $/):(r=t.nextSibling,i=/^ /),r&&(r.nodeType===3?a=i.test(r.nodeValue):n.preformattedCode&&r.nodeName===`CODE`?a=!1:r.nodeType===1&&!o(r)&&(a=i.test(r.textContent))),a}var A=Array.prototype.reduce;function j(e){if(!(this instanceof j))return new j(e);var t={rules:m,headingStyle:`setext`,hr:`* * *`,bulletListMarker:`*`,codeBlockStyle:`indented`,fence:"```",emDelimiter:`_`,strongDelimiter:`**`,linkStyle:`inlined`,linkReferenceStyle:`full`,br:`  `,preformattedCode:!1,blankReplacement:function(e,t){return t.isBlock?`

`:``},keepReplacement:function(e,t){return t.isBlock?`

`+t.outerHTML+`

`:t.outerHTML},defaultReplacement:function(e,t){return t.isBlock?`

`+e+`

`:e}};this.options=function(e){for(var t=1;t<arguments.length;t++){var n=arguments[t];for(var r in n)Object.prototype.hasOwnProperty.call(n,r)&&(e[r]=n[r])}return e}({},t,e),this.rules=new v(this.options)}j.prototype={turndown:function(e){if(e==null||typeof e!=`string`&&(!e.nodeType||e.nodeType!==1&&e.nodeType!==9&&e.nodeType!==11))throw TypeError(e+` is not a string, or an element/document/fragment node.`);if(e===``)return``;var t=M.call(this,new T(e,this.options));return N.call(this,t)},use:function(e){if(Array.isArray(e))for(var t=0;t<e.length;t++)this.use(e[t]);else if(typeof e==`function`)e(this);else throw TypeError(`plugin must be a Function or an Array of Functions`);return this},addRule:function(e,t){return this.rules.add(e,t),this},keep:function(e){return this.rules.keep(e),this},remove:function(e){return this.rules.remove(e),this},escape:function(e){return p(e)}};function M(e){var t=this;return A.call(e.childNodes,function(e,n){n=new O(n,t.options);var r=``;return n.nodeType===3?r=n.isCode?n.nodeValue:t.escape(n.nodeValue):n.nodeType===1&&(r=P.call(t,n)),F(e,r),e},[])}function N(e){var t=this;return this.rules.forEach(function(n){typeof n.append==`function`&&F(e,n.append(t.options))}),e.join(``).replace(/^[\t\r\n]+/,``).replace(/[\t\r\n\s]+$/,``)}function P(e){var t=this.rules.forNode(e),n=M.call(this,e).join(``),r=e.flankingWhitespace;return(r.leading||r.trailing)&&(n=n.trim()),r.leading+t.replacement(n,e,this.options)+r.trailing}function F(e,t){var i=e.pop()||``,a=r(i),o=n(t),s=Math.max(i.length-a.length,t.length-o.length),c=`

`.substring(0,s);a&&e.push(a),c&&e.push(c),o&&e.push(o)}var I={super:{plain:`0123456789+-−=()abcdefghijklmnoprstuvwxyz`,small:`⁰¹²³⁴⁵⁶⁷⁸⁹⁺⁻⁻⁼⁽⁾ᵃᵇᶜᵈᵉᶠᵍʰⁱʲᵏˡᵐⁿᵒᵖʳˢᵗᵘᵛʷˣʸᶻ`,sign:`^`},sub:{plain:`0123456789+-−=()aehijklmnoprstuvx`,small:`₀₁₂₃₄₅₆₇₈₉₊₋₋₌₍₎ₐₑₕᵢⱼₖₗₘₙₒₚᵣₛₜᵤᵥₓ`,sign:`_`}},L=Object.entries({m:1e3,cm:900,d:500,cd:400,c:100,xc:90,l:50,xl:40,x:10,ix:9,v:5,iv:4,i:1});function R(e){let[t,n]=L.find(([,t])=>t<=e)??[];return n?t+R(e-n):``}var z=e=>e>0?z(Math.floor((e-1)/26))+String.fromCharCode(97+(e-1)%26):``;function B(e,t){if(e<1||e>3999)return String(e);let n=/i/i.test(t)?R(e):z(e);return/[AI]/.test(t)?n.toUpperCase():n}var V=`data-style`,H=e=>e.getAttribute(V)??``,U=e=>e.replace(/\s+/g,` `).trim(),W=new j({headingStyle:`atx`,bulletListMarker:`-`,emDelimiter:`*`,hr:`---`}).remove([`script`,`title`]).addRule(`picture`,{filter:e=>e.hasAttribute(`data-picture`),replacement:(e,t)=>`[${t.textContent}]`}).addRule(`anchor`,{filter:e=>e.nodeName===`A`&&!/^https?:/i.test(e.getAttribute(`href`)??``),replacement:function(e,t){let n=/^(?:mailto|tel):([^?]+)/i.exec(t.getAttribute(`href`)??``)?.[1];return!n||t.textContent?.includes(n)?e:`${e} (${n})`}}).addRule(`weight`,{filter:e=>/^(B|SPAN)$/.test(e.nodeName)&&/(^|;)\s*font-weight/.test(H(e)),replacement:(e,t)=>/font-weight:\s*(bold|[6-9]00)/.test(H(t))&&e.trim()?`**${e}**`:e}).addRule(`title`,{filter:e=>e.classList.contains(`MsoTitle`),replacement:e=>`

# ${U(e)}

`}).addRule(`ownHeading`,{filter:e=>/^[1-6]$/.test(e.getAttribute(`data-fasti-depth`)??``),replacement:(e,t)=>`

${`#`.repeat(Number(t.getAttribute(`data-fasti-depth`)))} ${U(e)}

`}).addRule(`wordList`,{filter:e=>e.nodeName===`P`&&e.hasAttribute(`data-marker`),replacement:(e,t)=>function(e,t){let n=t.getAttribute(`data-marker`),r=e=>e?.hasAttribute(`data-marker`)?Number(/level(\d)/.exec(H(e))?.[1]??1):0,i=0;for(let e=r(t),n=t.previousElementSibling;r(n)>0;n=n.previousElementSibling)r(n)<e&&([e,i]=[r(n),i+1]);let a=/^\d+[.)]$/.test(n)?n:n.length>1?`- ${n}`:`-`;return`${r(t.previousElementSibling)?``:`

`}${`    `.repeat(i)}${a} ${U(e)}
`}(e,t)}).addRule(`clause`,{filter:e=>e.nodeName===`LI`&&e.hasAttribute(`data-marker`),replacement:(e,t)=>`- ${t.getAttribute(`data-marker`)} ${e.trim().replaceAll(`
`,`
    `)}
`}).addRule(`struck`,{filter:e=>e.hasAttribute(`data-struck`),replacement:t=>`[${e.authoring.struck}: ${t}]`}).addRule(`table`,{filter:`table`,replacement:(e,t)=>G(t)});function G({rows:e}){let t=[...e].map(e=>[...e.cells].map(e=>({cell:e,texts:Array(e.colSpan).fill(function(e){return U(W.turndown(e).split(`
`).map(U).filter(Boolean).join(`
`).replace(/(?<![.,:;!?])\n/g,`; `)).replaceAll(`|`,`\\|`)}(e))}))),n=t.map(()=>[]);for(let[e,r]of t.entries())for(let{cell:t,texts:i}of r){let r=0;for(;n[e][r]!==void 0;)r+=1;for(let a of n.slice(e,e+Math.max(1,t.rowSpan)))i.forEach((e,t)=>a[r+t]=e)}let r=Array.from({length:Math.max(0,...n.map(e=>e.length))},(e,t)=>t);return n.splice(1,0,r.map(()=>`---`)),`

${n.map(e=>`| ${r.map(t=>e[t]??``).join(` | `)} |`).join(`
`)}

`}var K={"lower-alpha":`a`,"lower-latin":`a`,"upper-alpha":`A`,"upper-latin":`A`,"lower-roman":`i`,"upper-roman":`I`},q=e=>/list-style(?:-type)?:\s*([\w-]+)/.exec(H(e))?.[1]?.replace(/.+/,e=>K[e]??`1`)??e.getAttribute(`type`);function J(e){let t=e.start-1;for(let n of e.querySelectorAll(`:scope > li`)){t=n.value||t+1;let r=q(n)??q(e)??``;/^[ai]$/i.test(r)&&n.setAttribute(`data-marker`,`${B(t,r)}.`)}}function Y(e,t,n=!1){if(e instanceof Element){let r=e.nodeName===`SUP`?`super`:e.nodeName===`SUB`?`sub`:/vertical-align:\s*(super|sub)\b/.exec(H(e))?.[1],i=/^(S|DEL|STRIKE)$/.test(e.nodeName)||/text-decoration[^;]*line-through/.test(H(e));for(let a of[...e.childNodes])Y(a,r??t,n||i)}else if(e instanceof Text&&e.data.trim()){if(t&&(e.data=e.data.replace(/\S(.*\S)?/s,e=>function(e,t){let{plain:n,small:r,sign:i}=I[t],a=[...e].map(e=>r[n.indexOf(e)]);return a.every(Boolean)?a.join(``):/[\p{L}\p{N}]/u.test(e)?`${i}(${e})`:e}(e,t))),!n)return;let r=e.ownerDocument.createElement(`span`);r.setAttribute(`data-struck`,``),e.replaceWith(r),r.append(e)}}function X(e,t,n){let r=e.replace(/<style[^]*?<\/style>|<(link|base)\b[^>]*>/gi,``).replace(/<\w[^>]*>/g,e=>e.replace(/\sstyle=/gi,` ${V}=`)),{body:i}=new DOMParser().parseFromString(r,`text/html`);n===`inline`&&function(e){for(let t of e.querySelectorAll(`h1, h2, h3, h4, h5, h6, ul, ol, li, table, thead, tbody, tfoot, tr, th, td`))t.replaceWith(...t.childNodes,` `)}(i);for(let e of i.querySelectorAll(`[${V}*="mso-list:Ignore"], p [${V}*="mso-list: Ignore"]`)){let t=e.closest(`p`);t&&(t.setAttribute(`data-marker`,U(e.textContent??``)),e.remove())}for(let e of i.querySelectorAll(`a`))e.removeAttribute(`title`);i.querySelectorAll(`ol`).forEach(J);let a=function(e,t){let n=0;for(let r of e.querySelectorAll(`img, svg:not(svg *), v\\:imagedata`)){let i=U(r.getAttribute(`alt`)??r.querySelector(`title`)?.textContent??``),a=/^\p{Extended_Pictographic}[^\p{L}\p{N}]*$/u.test(i),o=r.getAttribute(`aria-hidden`)===`true`||r.getAttribute(`width`)===`1`;if(a||o){r.replaceWith(a?i:``);continue}let s=e.ownerDocument.createElement(`span`);s.setAttribute(`data-picture`,``),s.textContent=i?`${t}: ${i}`:t,r.replaceWith(s),n+=1}return n}(i,t);return Y(i),{text:W.turndown(i).replaceAll(`\xA0`,` `).replace(/\n\s*\n/g,`

`).replace(/^(#+ .*)$/gm,e=>e.replace(/ +/g,` `).replaceAll(`\\.`,`.`)),pictures:a}}export{X as markdownOf};